// Masks the values that vary between two runs of the same build. Each pattern is as narrow as possible, because a mask also hides
// real differences.

const MASKS = [
  // The name of a backup starts with its time. For etcd, it ends with the process ID.
  [/\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z-\d+\.json/g, 'TIME-PID.json'],
  [/\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z/g, 'TIME'],

  // Each format of a time has its own mask, so that a change of format is a difference.
  [/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g, 'ISO-TIME'],
  [/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC/g, 'DATE TIME UTC'],

  // The random ID of a run is in its backups, its rollback command and `backup list`, where the process ID also sets the width of a column.
  [/(?<=flannel-bigip restore(?: [\da-f]{8})* )[\da-f]{8}\b/g, 'RUN-ID'],
  [/("run": ")[\da-f]{8}"/g, '$1RUN-ID"'],
  [/^(ISO-TIME {2}.* )[\da-f]{8}$/gm, '$1RUN-ID'],
  [/^(CREATED .* FILE) +/gm, '$1  '],
  [/^(ISO-TIME {2}.*TIME-\S+\.json) {2,}/gm, '$1  '],

  // The leases of the scenarios start with a TTL of 23 hours. Other TTLs are not masked.
  [/("ttl": ?)8[12]\d{3}\b/g, '$1REMAINING-TTL'],
  [/\b(?:22h[3-5]\d|23h00)m\b/g, 'REMAINING-TTL'],

  // The checksum of a saved plan covers its time.
  [/("checksum": ")[\da-f]{64}/g, '$1CHECKSUM'],

  // Nodes that are patched in parallel get their versions in any order. A patch with a wrong version shows as status 409.
  [/(\{"metadata":\{"resourceVersion":")\d+/g, '$1NODE-VERSION'],
];

/** Returns a function that masks a text from one build. */
export function createNormalizer(build) {
  const literals = [
    [build.checkout, 'CHECKOUT'],
    [build.version, 'VERSION'],
  ];
  const masks = [...literals.map(([text, mask]) => [matchWholeValue(text), mask]), ...MASKS];
  return (text) => masks.reduce((masked, [pattern, mask]) => masked.replace(pattern, mask), text);
}

/** The pattern for the version 0.8.0 does not match the address 10.0.8.0. */
function matchWholeValue(text) {
  return new RegExp(`(?<![\\d.])${RegExp.escape(text)}(?!\\.?\\d)`, 'g');
}
