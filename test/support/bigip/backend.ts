import { createHash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { SimulatorConfiguration } from './configuration.ts';
import { memberStats } from './member-stats.ts';
import { ObjectHandler } from './objects.ts';
import {
  okResponse,
  pathNotRegisteredError,
  restError,
  type SimulatorResponse,
} from './responses.ts';
import { RestrictedAccount } from './restrictions.ts';
import { Sessions } from './sessions.ts';
import type { JsonFields, ParsedRestRequest, SimulatorSettings } from './types.ts';

/**
 * Returns a chassis ID and a base MAC in the format of a BIG-IP Virtual Edition. They are derived
 * from the hostname, so that the units of a pair report the same values for each other.
 */
function deriveHardwareIdentity(hostname: string): JsonFields {
  const digest = createHash('sha256').update(hostname).digest('hex');
  return {
    chassisId: digest.replace(/^(.{8})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4'),
    baseMac: digest.replace(/^(..)(..)(..).*/, '00:50:56:$1:$2:$3'),
  };
}

/** The backend of the simulator, which dispatches each REST request to its handler. */
export class SimulatorBackend {
  private readonly settings: SimulatorSettings;
  readonly sessions: Sessions;
  readonly configuration: SimulatorConfiguration;
  readonly objects: ObjectHandler;

  constructor(settings: SimulatorSettings) {
    this.settings = settings;
    this.configuration = new SimulatorConfiguration(settings.macs, settings.macDelay);
    this.sessions = new Sessions(settings, this.configuration);
    this.objects = new ObjectHandler(this.configuration, settings);
    this.#loadInitialConfiguration();
  }

  /** Creates the factory default objects and one underlay self IP. */
  #loadInitialConfiguration(): void {
    const { objects, configuration, settings } = this;
    const { hostname, peer, peerAddress, failoverState, underlay } = settings;
    objects.put('auth/partition', { name: 'Common' });
    const vlans = ['/Common/http-tunnel', '/Common/socks-tunnel', '/Common/internal'];
    objects.put('net/route-domain', { name: '0', id: 0, vlans });
    const deviceGroup = peer === null ? 'none' : '/Common/dg1';
    objects.put('sys/folder', { name: 'Common', subPath: '/', deviceGroup });
    objects.put('sys/db', { name: 'iptunnel.configsync', value: 'enable' });
    const value = String(settings.disableBash);
    objects.put('sys/db', { name: 'systemauth.disablebash', value });
    objects.put('ltm/global-settings', { name: 'traffic-control', acceptIpOptions: 'disabled' });
    objects.put('net/tunnels/vxlan', { name: 'vxlan' });
    objects.put('ltm/profile/http', { name: 'http' });
    objects.put('ltm/profile/client-ssl', { name: 'clientssl' });
    for (const name of ['http-tunnel', 'socks-tunnel']) {
      const fields = { profile: '/Common/tcp-forward', key: 0, localAddress: 'any6' };
      objects.put('net/tunnels/tunnel', { name, ...fields });
    }
    objects.put('cm/device', {
      name: hostname,
      hostname,
      selfDevice: 'true',
      failoverState,
      ...deriveHardwareIdentity(hostname),
    });
    if (peer !== null) {
      const peerState = failoverState === 'active' ? 'standby' : 'active';
      const managementIp = peerAddress === '' ? {} : { managementIp: peerAddress };
      const fields = {
        hostname: peer,
        selfDevice: 'false',
        failoverState: peerState,
        ...deriveHardwareIdentity(peer),
        ...managementIp,
      };
      objects.put('cm/device', { name: peer, ...fields });
      const items = [{ name: hostname }, { name: peer }];
      const group = { type: 'sync-failover', devicesReference: { items } };
      objects.put('cm/device-group', { name: 'dg1', ...group });
    }
    objects.put('net/self', {
      name: 'underlay',
      address: underlay,
      vlan: '/Common/internal',
      allowService: ['default'],
    });
    configuration.save();
    configuration.saves = 0;
  }

  /** Handles a request. Throws an error that carries the response if the request is rejected. */
  async handle(call: ParsedRestRequest, headers: IncomingHttpHeaders): Promise<SimulatorResponse> {
    const sessionAnswer = this.sessions.handle(call, headers);
    if (sessionAnswer) return sessionAnswer;
    const account = new RestrictedAccount(this.settings).handle(call.method, call.path);
    if (account) return account;
    switch (call.path) {
      case '/mgmt/tm/sys/version':
        return okResponse(this.#version());
      case '/mgmt/tm/sys/config':
        this.configuration.save();
        return { ...okResponse({}), delay: this.settings.saveTime };
      case '/mgmt/tm/util/bash':
        return okResponse(this.#bash(String(call.body['utilCmdArgs'])));
      case '/mgmt/tm/util/ping':
        return okResponse({ commandResult: await this.#ping(String(call.body['utilCmdArgs']), 4) });
      case '/mgmt/tm/util/ping6':
        return okResponse({ commandResult: await this.#ping(String(call.body['utilCmdArgs']), 6) });
      case '/mgmt/shared/declarative-onboarding/info':
        if (this.settings.role !== 'administrator') {
          throw restError(
            401,
            `Authorization failed: user=${this.settings.user} resource=${call.path}`,
          );
        }
        if (!this.settings.hasOnboarding) throw pathNotRegisteredError(call.path);
        // Unlike the other endpoints, this one returns an array.
        return okResponse([{ id: 0, result: { code: 200, status: 'OK' }, version: '1.42.0' }]);
      default:
        return this.#memberStats(call.path) ?? this.#tunnelStats(call) ?? this.objects.handle(call);
    }
  }

  #version(): object {
    const entries = {
      Build: { description: '0.0.9' },
      Version: { description: this.settings.version },
    };
    return { entries: { 'https://localhost/mgmt/tm/sys/version/0': { nestedStats: { entries } } } };
  }

  /** Simulates `util bash`. The response has no `commandResult` if the command prints nothing. */
  #bash(commandArgs: string): object {
    const isBashDisabled =
      this.configuration.get('sys/db', 'systemauth.disablebash')?.['value'] === 'true';
    if (isBashDisabled || this.settings.role !== 'administrator') {
      throw restError(400, '"bash" unexpected argument');
    }
    const partition = /^-c 'cat \/config\/partitions\/([\w-]+)\/\*\.conf'$/.exec(commandArgs)?.[1];
    if (partition !== undefined) {
      // A BIG-IP saves in tmsh syntax, but clients only search the text for a value.
      return { commandResult: JSON.stringify(this.configuration.listSavedObjects(partition)) };
    }
    const tunnel = /^-c 'tmsh -c "show net tunnels tunnel (\S+) all-properties"'$/.exec(
      commandArgs,
    )?.[1];
    return tunnel === undefined ? {} : { commandResult: this.#showTunnel(tunnel) };
  }

  /** Returns the output of `util ping`, which accepts only one address per call. */
  async #ping(commandArgs: string, family: 4 | 6): Promise<string> {
    const address = /^-n -c 1 -W 1 ([\da-f.:]+(?:%\d+)?)$/.exec(commandArgs)?.[1];
    if (address === undefined || address.includes(':') !== (family === 6)) {
      throw restError(400, `(stand-in) ping ${commandArgs}`);
    }
    const responder = await this.settings.isAnswering(address);
    const replySource = typeof responder === 'string' ? responder : address;
    const reply = `64 bytes from ${replySource}: icmp_seq=1 ttl=63 time=0.412 ms\n`;
    const packetSummary = responder ? '1 received, 0% packet loss' : '0 received, 100% packet loss';
    return `PING ${address} (${address}) 56(84) bytes of data.
${responder ? reply : ''}
--- ${address} ping statistics ---
1 packets transmitted, ${packetSummary}, time 0ms
`;
  }

  /** Handles a request for these statistics. Returns null if the path does not match. */
  #tunnelStats({ path, query }: ParsedRestRequest): SimulatorResponse | null {
    const name = /^\/mgmt\/tm\/net\/tunnels\/tunnel\/(~[^/]+)\/stats$/.exec(path)?.[1];
    if (name === undefined) return null;
    const hasMac = this.settings.showsMac && query.get('options') === 'all-properties';
    const mac = hasMac ? this.configuration.macOf(name.replaceAll('~', '/')) : null;
    const entries = { inErrors: { value: 0 }, ...(mac && { macAddress: { description: mac } }) };
    return okResponse({ entries: { 'https://localhost/stats': { nestedStats: { entries } } } });
  }

  /** How often each pool's member statistics were read. This count is the clock for simulated client traffic. */
  readonly #statsReadsByPool = new Map<string, number>();

  /** Handles a request for these statistics. Returns null if the path does not match. */
  #memberStats(path: string): SimulatorResponse | null {
    const name = /^\/mgmt\/tm\/ltm\/pool\/(~[^/]+)\/members\/stats$/.exec(path)?.[1];
    if (name === undefined) return null;
    const pool = this.configuration.get('ltm/pool', name.replaceAll('~', '/'));
    if (!pool) throw restError(404, `01020036:3: The requested Pool (${name}) was not found.`);

    const reads = (this.#statsReadsByPool.get(name) ?? 0) + 1;
    this.#statsReadsByPool.set(name, reads);
    return okResponse(memberStats(name, pool, reads));
  }

  #showTunnel(tunnel: string): string {
    const mac = this.configuration.readMac(tunnel.startsWith('/') ? tunnel : `/Common/${tunnel}`);
    const macLine = mac === null ? '' : `MAC Address                     ${mac}\n`;
    return `\nNet::Tunnel: ${tunnel}\n${macLine}Incoming Discard Packets        0\n`;
  }
}
