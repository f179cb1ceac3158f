//! Runs copies of the program under test in different surroundings, such as another time zone. The machines of nodes
//! may differ in the same way, so this must not change an answer.

use std::ffi::{OsStr, OsString};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use raftctl_cli_shared::processes::child_process::child_step;
use raftctl_cli_shared::processes::program_copy::{ProgramCopy, Trouble};
use raftctl_node::program::lines::ENVIRONMENT;

use super::situation::Situation;

/// Maximum number of files of the current directory to which a copy gets links.
const FILES_MAX: usize = 10_000;

/// Beginnings of the names of variables that the system or the language may need to run the program.
const KEPT_VARIABLES: [&str; 14] =
    ["DOTNET", "GEM", "GLIBC", "GO", "JAVA", "LANG", "LC_", "LD_", "NODE", "PERL", "PYTHON", "RUBY", "TERM", "TZ"];

/// Setting of glibc that hides features of the processor, as if it were an older one.
const OLDER_PROCESSOR: &str = "glibc.cpu.hwcaps=-AVX2,-FMA,-FMA4,-AVX2_Usable,-FMA_Usable,-FMA4_Usable";

/// Name of the other host.
const OTHER_HOST: &str = "another-host";

/// The command of the program, and how it gets other surroundings on this machine.
pub(super) struct Surroundings {
    command: Vec<OsString>,
    /// A command that runs the program under another host name, such as `unshare --uts`; none if this user may not do
    /// that.
    with_own_host: Option<&'static [&'static str]>,
    language: String,
    timeout: Duration,
}

impl Surroundings {
    pub(super) fn new(command: Vec<OsString>, timeout: Duration) -> Surroundings {
        let ways: [&'static [&'static str]; 2] = [&["unshare", "--uts"], &["unshare", "--map-root-user", "--uts"]];
        let works = |way: &&&'static [&'static str]| {
            let mut tried = Command::new(way[0]);
            tried.args(&way[1..]).args(["hostname", OTHER_HOST]).stdin(Stdio::null());
            tried.stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok_and(|status| status.success())
        };
        let with_own_host = ways.iter().find(works).copied();
        Surroundings { command, with_own_host, language: other_language(), timeout }
    }

    /// Whether this machine can simulate the situation.
    pub(super) fn allow(&self, situation: Situation) -> bool {
        situation != Situation::OtherHost || self.with_own_host.is_some()
    }

    /// Starts a copy in `directory`, with links to the files of the current directory there.
    pub(super) fn start(&self, directory: &Path, situation: Option<Situation>) -> Result<ProgramCopy, Trouble> {
        let here = std::env::current_dir().unwrap_or_default();
        let arguments = match situation {
            Some(Situation::OtherFiles) => self.command.iter().map(|one| absolute_path(&here, one)).collect(),
            Some(Situation::OtherHost) => self.on_other_host(),
            _ => self.command.clone(),
        };
        if situation != Some(Situation::OtherFiles) {
            link_files(&here, directory);
        }
        let mut command = child_step(&arguments, "judge", &[]);
        command.current_dir(directory).envs(ENVIRONMENT);
        match situation {
            Some(Situation::OtherHashes) => drop(command.env("PYTHONHASHSEED", "1")),
            Some(Situation::OtherTimeZone) => drop(command.env("TZ", other_time_zone())),
            Some(Situation::OtherLanguage) => drop(command.env("LC_ALL", &self.language).env("LANG", &self.language)),
            Some(Situation::OtherProcessor) => {
                command.env("GLIBC_TUNABLES", OLDER_PROCESSOR).env("NPY_DISABLE_CPU_FEATURES", "AVX2 FMA3");
            }
            Some(Situation::OtherEnvironment) => {
                std::env::vars_os().filter(|(name, value)| !is_kept(name, value)).for_each(|(name, _)| {
                    command.env_remove(name);
                });
                command.env("USER", "another").env("LOGNAME", "another").env("HOSTNAME", OTHER_HOST);
            }
            _ => {}
        }
        ProgramCopy::start(command, self.timeout)
    }

    fn on_other_host(&self) -> Vec<OsString> {
        let script = format!("hostname {OTHER_HOST} && exec \"$@\"");
        let before = self.with_own_host.unwrap_or_default().iter().copied().chain(["sh", "-c", &script, "sh"]);
        before.map(OsString::from).chain(self.command.iter().cloned()).collect()
    }
}

/// Whether a copy in another environment keeps this variable. A path may lead to what the program needs, such as its
/// libraries.
fn is_kept(name: &OsStr, value: &OsStr) -> bool {
    let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
    value.contains('/') || KEPT_VARIABLES.iter().any(|kept| name.starts_with(kept))
}

/// The absolute path of an argument that names a file of the current directory; other arguments stay as they are.
fn absolute_path(here: &Path, argument: &OsString) -> OsString {
    let path = here.join(argument);
    if !argument.is_empty() && path.is_file() { path.into_os_string() } else { argument.clone() }
}

/// Creates links to the files of the current directory in the directory of a copy. On nodes, the program runs in the
/// directory in which the cluster was started. Here each copy has a directory of its own, so that no copy finds files
/// that another one has written.
fn link_files(here: &Path, directory: &Path) {
    for file in std::fs::read_dir(here).into_iter().flatten().flatten().take(FILES_MAX) {
        // The link may exist from an earlier start in this directory.
        let _ = symlink(file.path(), directory.join(file.file_name()));
    }
}

/// A time zone in which it is another day now.
fn other_time_zone() -> &'static str {
    let hour = jiff::Timestamp::now().as_second().rem_euclid(86_400) / 3_600;
    let is_known = PathBuf::from("/usr/share/zoneinfo/Pacific/Kiritimati").exists();
    match (hour >= 10, is_known) {
        (true, true) => "Pacific/Kiritimati",
        (true, false) => "XXX-14",
        (false, true) => "Etc/GMT+12",
        (false, false) => "XXX+12",
    }
}

/// An installed language that writes numbers and dates in another way than `C.UTF-8`, if there is one.
fn other_language() -> String {
    let listed = Command::new("locale").arg("-a").stderr(Stdio::null()).output().map(|output| output.stdout);
    let listed = String::from_utf8_lossy(&listed.unwrap_or_default()).into_owned();
    let is_other = |name: &&str| !["C", "POSIX", "en"].iter().any(|same| name.starts_with(same));
    listed.lines().find(is_other).unwrap_or("C").to_owned()
}
