apiVersion: apps/v1
kind: Deployment
metadata:
  name: watch
  namespace: flannel-bigip
  labels: { app.kubernetes.io/name: flannel-bigip }
spec:
  replicas: 1
  # Prevents two pods from writing to the same BIG-IP during a rollout.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: flannel-bigip }
  template:
    metadata:
      labels: { app.kubernetes.io/name: flannel-bigip }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9100"
    spec:
      serviceAccountName: watch
      # While this pod is down, the BIG-IP gets no routes to new nodes.
      priorityClassName: system-cluster-critical
      securityContext:
        # runAsUser is omitted because the image sets a user, and OpenShift assigns its own.
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: watch
          image: flannel-bigip
          # Commands that are run with `kubectl exec` find the site file in the working directory.
          workingDir: /etc/flannel-bigip/site
          args:
            - watch
            - --file=/etc/flannel-bigip/site/flannel-bigip.yaml
            - --listen=:9100
            - --log-format=json
            # To pause all writes for a rollback, create this file with `kubectl exec`.
            - --pause=/var/lib/state/paused
          env:
            - name: BIGIP_USERNAME
              valueFrom:
                secretKeyRef: { name: bigip-login, key: username }
            # Unlike a flag, this variable also gives the password to commands that are run with `kubectl exec`.
            - { name: BIGIP_PASSWORD_FILE, value: /etc/flannel-bigip/login/password }
            - { name: XDG_STATE_HOME, value: /var/lib/state }
          ports:
            - { name: metrics, containerPort: 9100 }
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            timeoutSeconds: 20
          readinessProbe:
            httpGet: { path: "/readyz?paused=ok", port: metrics }
            timeoutSeconds: 20
          resources:
            requests: { cpu: 10m, memory: 128Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: site, mountPath: /etc/flannel-bigip/site, readOnly: true }
            - { name: login, mountPath: /etc/flannel-bigip/login, readOnly: true }
            - { name: state, mountPath: /var/lib/state }
      volumes:
        - name: site
          configMap: { name: site }
        - name: login
          secret: { secretName: bigip-login, defaultMode: 0444 }
        # Holds the backups that `apply` makes in the pod. They disappear with the pod.
        - name: state
          emptyDir: {}
