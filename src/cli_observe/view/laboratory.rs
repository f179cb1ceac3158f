//! `raftctl view --laboratory`: serves a page with simulated nodes, or saves it as a file that needs no raftctl.

use std::collections::BTreeMap;
use std::io::BufRead as _;
use std::path::Path;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::files;
use raftctl_cli_shared::connection::remote::block_on;
use raftctl_cli_shared::processes::interrupt::Interrupt;
use raftctl_cli_shared::text::catalogue;
use raftctl_cluster::quoting::quoted_path;
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_laboratory::Site;
use raftctl_learn::{RIDDLES, shipped};
use raftctl_view::{Content, Course, ServedLaboratory, laboratory_page, laboratory_page_with, laboratory_script};

use super::{Args, listen, program, rules};

/// Variable by which `packaging/laboratory.sh` passes the module that it has built.
const MODULE_VARIABLE: &str = "RAFTCTL_LABORATORY_MODULE";

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

pub(super) fn serve(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let content = Content::Laboratory(ServedLaboratory::new(program()?, &rules(), &course()));
    let mut interrupt = Interrupt::listen()?;
    block_on(async {
        let server = listen(context, arguments, "Raft laboratory", content).await?;
        tokio::select! {
            () = server.serve() => {}
            () = interrupt.wait() => {}
        }
        Ok(Exit::Done)
    })
}

/// `raftctl view --simulator`, which the server runs for each tab: answers each line of stdin with a line.
pub(super) fn simulate(context: &Context) -> Result<Exit, Failure> {
    let mut site = Site::default();
    for request in std::io::stdin().lock().split(b'\n') {
        let request = request.map_err(|error| Failure::new(Code::Unreadable, "cannot read stdin").because(&error))?;
        let mut answer = serde_json::to_vec(&site.answer(&request)).expect("an answer is text");
        answer.push(b'\n');
        context.printer.bytes(&answer)?;
        context.printer.flush()?;
    }
    Ok(Exit::Done)
}

pub(super) fn save(context: &Context, path: &Path) -> Result<Exit, Failure> {
    let page = match std::env::var_os(MODULE_VARIABLE).filter(|module| !module.is_empty()) {
        Some(module) => laboratory_page_with(&read_module(Path::new(&module), path)?, &rules(), &course()),
        None => laboratory_page(&rules(), &course()).ok_or_else(|| {
            missing("this binary cannot save the laboratory as a file", path)
                .cause("the file needs a WebAssembly module, which cargo does not compile")
        })?,
    };
    files::write_open_file(path, page.as_bytes())?;
    context.printer.note(format_args!("saved the laboratory, which opens in any browser: {}", path.display()));
    Ok(Exit::Done)
}

fn read_module(module: &Path, page: &Path) -> Result<Vec<u8>, Failure> {
    let unusable = || missing(&format!("cannot use {}, which {MODULE_VARIABLE} names", module.display()), page);
    let bytes = std::fs::read(module).map_err(|error| unusable().because(&error))?;
    if bytes.starts_with(&GZIP_MAGIC) { Ok(bytes) } else { Err(unusable().cause("it is not gzip-compressed")) }
}

/// The error for a missing module, with the command that makes `page`.
fn missing(what: &str, page: &Path) -> Failure {
    let arguments = format!("{}{}", quoted_path(page), if page.exists() { " --force" } else { "" });
    let build = match laboratory_script() {
        Some(script) => format!(", which takes a few minutes: {} {arguments}", quoted_path(&script)),
        None => format!(" in a clone of raftctl's repository: packaging/laboratory.sh {arguments}"),
    };
    let open = raftctl("view").with("--laboratory");
    Failure::new(Code::NoLaboratory, what).fix(("open it without a file: ", open, "\nor build the file", build))
}

fn course() -> Course {
    let lessons = shipped();
    // The words that a lesson marks are between asterisks.
    let marked = lessons.iter().flat_map(|one| one.text.split('*').skip(1).step_by(2));
    let words: BTreeMap<String, String> =
        marked.filter_map(|word| Some((word.to_lowercase(), catalogue::meaning(word)?))).collect();
    Course {
        lessons: lessons.into_iter().map(|one| one.lesson.title).collect(),
        riddles: RIDDLES.iter().map(|riddle| riddle.title.clone()).collect(),
        words,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_laboratory_explains_the_words_of_its_lessons() {
        let Course { lessons, riddles, words } = course();
        assert!(lessons.len() >= 13 && riddles.len() >= 9);
        assert!(words["leader"].len() > 20 && words["snapshot"].len() > 20, "{words:?}");
    }
}
