/** The reasons why a text in a file may not be the config that flannel gets. */
export const DOUBTS = {
  placeholders: 'The configuration has template placeholders instead of values.',
  unresolved: 'Cannot tell which JSON this command writes.',
  variable: 'The network config has a variable that the script may change.',
  altered: 'The script may change this JSON before it uses it.',
  unparsed:
    'The script cannot be parsed from here on, so what the shell passes to etcdctl there is unknown.',
  'helm-values': 'Helm builds the network config from these values.',
  generated: 'Another program builds the network config from these values.',
  'too-many': 'The file has too many network configs, so those from here on were not read.',
  comment: 'The network config is commented out.',
} as const;

export type Doubt = keyof typeof DOUBTS;
