// Metadata that the Debian package, the RPM package and the man pages share.
import packageJson from '../../package.json' with { type: 'json' };

const { name, author, homepage } = packageJson;

export const DESCRIPTION = `By default, an F5 BIG-IP has no route to Kubernetes pods. flannel-bigip
connects it to the pods of flannel, Calico, Cilium and OpenShift with static
routes or, for flannel, a VXLAN tunnel. You describe the pod network and the
BIG-IPs in one site file. flannel-bigip compares that file with the live
state, applies the changes after you confirm them, corrects drift, and
diagnoses connectivity problems.`;

/** Debian requires an address. Until package.json names an author, it is in a reserved domain (RFC 2606). */
export const MAINTAINER = author ?? `${name} maintainers <maintainers@${name}.invalid>`;

/** Renders a metadata line with the project's address, or nothing while package.json has no `homepage`. */
export const renderHomepageField = (field) => (homepage ? `${field}: ${homepage}\n` : '');

/**
 * Converts an npm version to a dpkg or RPM version. Both tools sort 1.0.0-rc.1 after 1.0.0, but
 * 1.0.0~rc.1 before it.
 */
export const packageVersion = (version) => version.replace('-', '~');
