// Spells durations, sizes, times and commands as the program `flotilla` does (src/cli/common/report.cpp).

const defaultAddress = '127.0.0.1:7481';

export function durationText(us) {
  if (us < 1e3) return `${us.toFixed(0)} us`;
  if (us < 1e6) return `${(us / 1e3).toFixed(us < 1e4 ? 1 : 0)} ms`;
  if (us < 120e6) return `${(us / 1e6).toFixed(us < 10e6 ? 1 : 0)} s`;
  const minutes = Math.floor(us / 60e6);
  const hours = Math.floor(minutes / 60);
  if (hours < 2) return `${minutes} min`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

export function sizeText(bytes) {
  const mebibytes = Math.floor(bytes / 2 ** 20);
  if (mebibytes === 0) return `${Math.floor(bytes / 1024)} KiB`;
  return mebibytes < 10_000 ? `${mebibytes} MiB` : `${(mebibytes / 1024).toFixed(0)} GiB`;
}

/// A timer may be due later than any Date can express.
export function timeText(ms) {
  const date = new Date(ms);
  return date.getUTCFullYear() < 10000 ? `${date.toISOString().slice(0, 19).replace('T', ' ')} UTC` : 'never';
}

export const timeOfDayText = (ms) => timeText(ms).slice('2030-12-31 '.length);

export const shellWord = (word) => (/^[\w.:/=@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/// Names the member in a command that asks a cluster, because the command would otherwise ask the default address.
export function runnable(command, member) {
  const asksCluster = /^flotilla (status|timers|migrate|consumer|token|add|promote|remove|replace|transfer|compare|compact|skip|suspend|resume)\b/.test(command);
  const isComplete = !member || member === defaultAddress || / (-c|--connect)\b/.test(command);
  return asksCluster && !isComplete ? `${command} -c ${shellWord(member)}` : command;
}
