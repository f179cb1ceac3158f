//! Lines of commands follow the quoting rules of a shell. A line whose text these rules would change is refused.

use crate::common::Home;

#[test]
fn json_that_would_lose_its_quotes_is_refused() {
    let home = Home::alone(&[]);
    let mut shell = home.reader();
    shell.ok(r#"printf '%s\n' 'put plain "a b"' 'put config {"port":80}' > lines"#);
    for (command, exit) in [("submit -f lines -q", 2), ("submit - -o json < lines", 2), ("shell < lines", 1)] {
        let printed = shell.ok(&format!("raftctl {command}; test $? = {exit}"));
        assert!(printed.contains("line 2") && printed.contains("single quotes"), "{command}: {printed}");
    }
    assert_eq!(shell.ok("raftctl scan"), "plain\ta b");
    shell.ok(r#"raftctl put config '{"path":"C:\\data"}' && raftctl put "it's" "''""#);
    shell.ok("raftctl scan --puts | raftctl submit -");
}
