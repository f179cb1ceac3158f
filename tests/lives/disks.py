"""A real file system on a loop device, which can lose its power, fill up, or freeze."""

import fcntl
import os
import shutil
import struct
from pathlib import Path

from terminal import Terminal, attempts

# EXT4_IOC_SHUTDOWN, with the flag that flushes neither the data nor the journal.
SHUT_DOWN = 0x8004587D
WITHOUT_FLUSH = 2
# Only a sync commits the journal, and a rename does not write the file's data first.
OPTIONS = "loop,discard,commit=600,noauto_da_alloc"


class Disk:
    def __init__(self, terminal: Terminal, name: str) -> None:
        self.terminal = terminal
        self.path = Path(name).absolute()
        terminal.prepare(f"mkfs.ext4 -q -m 0 -N 100000 -E assume_storage_prezeroed {self.path}.img 32g")
        self.mount()

    def mount(self) -> None:
        self.terminal.prepare(f"mount --mkdir -o {OPTIONS} {self.path}.img {self.path}")

    def unmount(self) -> None:
        # The programs of killed nodes take a moment to end.
        if not any(self.terminal.look(f"umount {self.path}").ok for _ in attempts(30)):
            raise RuntimeError(f"{self.path} stays in use")

    def cut_power(self) -> None:
        """Drops all that was not synced. No process may use the disk any more."""
        self.terminal.note(f"{self.path.name} loses its power")
        directory = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(directory, SHUT_DOWN, struct.pack("I", WITHOUT_FLUSH))
        finally:
            os.close(directory)
        self.unmount()
        self.mount()

    def fill(self, mib_left: int) -> None:
        # A node may write meanwhile, so this can end for lack of space.
        self.terminal.run(f"fallocate -l {shutil.disk_usage(self.path).free - (mib_left << 20)} {self.path}/filler")
        if shutil.disk_usage(self.path).free > (mib_left + 64) << 20:
            raise RuntimeError(f"{self.path} is not full")

    def free(self) -> None:
        self.terminal.prepare(f"rm {self.path}/filler")

    def freeze(self) -> None:
        self.terminal.prepare(f"fsfreeze --freeze {self.path}")

    def thaw(self) -> None:
        self.terminal.prepare(f"fsfreeze --unfreeze {self.path}")

    def remove(self) -> None:
        self.unmount()
        self.terminal.prepare(f"rm -r {self.path} {self.path}.img")
