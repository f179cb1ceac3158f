//! `raftctl completions`: prints the script for the completion in a shell.

use clap_complete::Shell;
use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::facts;
use raftctl_diagnostic::{Exit, Failure};

use crate::{completions, help};

/// Print the completion script for a shell
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Configure"), alias = "completion", add = facts::chooses_no_cluster())]
#[command(after_help = "\
To install the completions:
  bash        source <(raftctl completions bash)            in ~/.bashrc
  zsh         source <(raftctl completions zsh)             in ~/.zshrc, after compinit
  fish        raftctl completions fish | source             in ~/.config/fish/config.fish
  elvish      eval (raftctl completions elvish | slurp)     in ~/.config/elvish/rc.elv
  powershell  raftctl completions powershell | Out-String | Invoke-Expression   in $PROFILE

Examples:
  source <(raftctl completions bash)
  raftctl completions zsh --static > _raftctl")]
pub struct Args {
    /// bash, zsh, fish, elvish or powershell
    pub shell: Shell,

    /// Print a static script that completes only commands and flags, as in completions/
    #[arg(long = "static")]
    pub fixed: bool,
}

pub fn run(context: &Context, arguments: Args) -> Result<Exit, Failure> {
    let script = match arguments.fixed {
        true => static_script(arguments.shell),
        false => completions::dynamic_script(arguments.shell)?,
    };
    context.printer.bytes(&script)?;
    Ok(Exit::Done)
}

/// The end of the static script for bash, which would otherwise offer flags in place of commands and files.
const FLAGS_AFTER_DASH: &str = r#"
_raftctl_offer() {
    local at
    _raftctl "$@"
    if [[ $2 != -* ]]; then
        for at in "${!COMPREPLY[@]}"; do
            if [[ ${COMPREPLY[at]} == -* ]]; then unset 'COMPREPLY[at]'; fi
        done
        COMPREPLY=("${COMPREPLY[@]}")
    fi
}
"#;

/// The script for a file in `completions/`.
pub fn static_script(shell: Shell) -> Vec<u8> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut help::command(), "raftctl", &mut script);
    if shell != Shell::Bash {
        return script;
    }
    // If an argument has no known values, the generated script would offer files without quoting their names. When the
    // script offers nothing, bash offers the files itself, and quotes them.
    let script = String::from_utf8(script).expect("scripts are text");
    let (files, end) = ("COMPREPLY=($(compgen -f \"${cur}\"))", "\n                    return 0");
    let script = script.replace(&format!("{files}{end}"), &format!("COMPREPLY=(){end}"));
    (script.replace("complete -F _raftctl ", "complete -F _raftctl_offer ") + FLAGS_AFTER_DASH).into_bytes()
}
