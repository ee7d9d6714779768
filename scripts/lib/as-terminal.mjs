// Preloaded with `node --import`, this makes flannel-bigip print the layout for terminals into a pipe. The demo and the manual show that layout.
const COLUMNS = 120;

if (!process.stdout.isTTY) Object.assign(process.stdout, { isTTY: true, columns: COLUMNS });
