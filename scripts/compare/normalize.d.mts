export function createNormalizer(build: {
  readonly checkout: string;
  readonly version: string;
}): (text: string) => string;
