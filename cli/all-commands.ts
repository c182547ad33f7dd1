import type { Command } from "./command-line/command";
import { completionCommand } from "./commands/completion";
import { backupCommand } from "./backup/backup";
import { exportTalosconfigCommand } from "./backup/export-talosconfig";
import { initCommand } from "./commands/init";
import { listBackupsCommand } from "./backup/list-backups";
import { patchCommand } from "./commands/patch";
import { pathCommand } from "./commands/path";
import { pauseCommand } from "./commands/pause";
import { planCommand } from "./commands/plan";
import { readBackupCommand } from "./backup/read-backup";
import { restoreHelpCommand } from "./backup/restore-help";
import { rehearseCommand } from "./commands/rehearse";
import { reportCommand } from "./commands/report";
import { resumeCommand } from "./commands/resume";
import { statusCommand } from "./commands/status";
import { stopCommand } from "./commands/stop";
import { unlockCommand } from "./commands/unlock";
import { versionsCommand } from "./commands/versions";
import { verifyBackupCommand } from "./backup/verify-backup";

const groups: Readonly<Record<string, readonly Command[]>> = {
  "Everyday commands": [versionsCommand, planCommand, statusCommand, reportCommand, pauseCommand],
  "Control a run": [resumeCommand, stopCommand, unlockCommand],
  Backups: [
    backupCommand,
    listBackupsCommand,
    verifyBackupCommand,
    readBackupCommand,
    restoreHelpCommand,
  ],
  "Other commands": [
    initCommand,
    pathCommand,
    rehearseCommand,
    patchCommand,
    exportTalosconfigCommand,
    completionCommand,
  ],
};

/** In the order that `--help` lists them. */
export const allCommands: readonly Command[] = Object.entries(groups).flatMap(([group, commands]) =>
  commands.map((command) => ({ ...command, group })),
);
