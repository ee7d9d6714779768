interface LimitCheck {
  readonly figure: number | null | undefined;
  readonly limit?: number;
  readonly unit: string;
}

export class Report {
  constructor(printLine: (line: string) => void);
  printResult(title: string, measured: string, check?: LimitCheck): void;
  printRatio(title: string, ratio: number, description: string, limit?: number): void;
  printSkipped(reason: string): void;
  printMissCount(): void;
  get exitCode(): 0 | 1;
}
