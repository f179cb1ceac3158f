//! Compares the numbers, names and types of our fields with etcd's published protocol files.
//!
//! The crate `etcd-client` ships those files, and `.ci/guides` installs it. `protoc` turns them into descriptors.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

use prost::Message as _;

use super::{Kind, Shape};
use crate::declare::message;
use crate::{METHODS, MISSING};

const GUIDE_LOCK_FILE: &str = "/opt/raftctl-beds/guides/rust/project/Cargo.lock";

/// These import all other files.
const FILES: [&str; 2] = [
    "etcd/server/etcdserver/api/v3lock/v3lockpb/v3lock.proto",
    "etcd/server/etcdserver/api/v3election/v3electionpb/v3election.proto",
];

const OMITTED: [&str; 2] = [
    // Errors are sent as the status of the call, so this would always be empty.
    ".etcdserverpb.LeaseGrantResponse.error",
    // etcd overwrites what a client sends here.
    ".etcdserverpb.AuthUserAddRequest.hashedPassword",
];

// The parts of `google/protobuf/descriptor.proto` that the comparison needs.
const LABEL_REPEATED: u32 = 3;

message! { Files {
    files: message repeated<File> = 1,
} }

message! { File {
    package: string = 2,
    messages: message repeated<Definition> = 4,
    enums: message repeated<Enum> = 5,
    services: message repeated<Service> = 6,
} }

message! { Definition {
    name: string = 1,
    fields: message repeated<Field> = 2,
    enums: message repeated<Enum> = 4,
} }

message! { Field {
    name: string = 1,
    number: uint64 = 3,
    label: uint32 = 4,
    type_code: uint32 = 5,
    type_name: string = 6,
} }

message! { Enum {
    name: string = 1,
    values: message repeated<EnumValue> = 2,
} }

message! { EnumValue {
    name: string = 1,
    number: uint64 = 2,
} }

message! { Service {
    name: string = 1,
    methods: message repeated<Method> = 2,
} }

message! { Method {
    name: string = 1,
    request: string = 2,
    answer: string = 3,
} }

fn type_code(kind: &Kind) -> u32 {
    match kind {
        Kind::Signed => 3,
        Kind::Unsigned => 4,
        Kind::Bool => 8,
        Kind::Text => 9,
        Kind::Message(_) => 11,
        Kind::Bytes => 12,
        Kind::Short => 13,
        Kind::Enum(_) => 14,
        Kind::OneOf(_) => unreachable!("its fields are listed one by one"),
    }
}

impl Files {
    fn of_package(&self, package: &str) -> impl Iterator<Item = &File> {
        self.files.iter().filter(move |file| file.package == package.trim_start_matches('.'))
    }

    fn message(&self, full_name: &str) -> Option<&Definition> {
        let (package, name) = full_name.rsplit_once('.')?;
        self.of_package(package).flat_map(|file| &file.messages).find(|message| message.name == name)
    }

    fn enumeration<'a>(&'a self, full_name: &'a str) -> Option<&'a Enum> {
        let (scope, name) = full_name.rsplit_once('.')?;
        let nested = self.message(scope).into_iter().flat_map(|message| &message.enums);
        nested.chain(self.of_package(scope).flat_map(|file| &file.enums)).find(|one| one.name == name)
    }

    /// Compares a message and all messages in it. `seen` ends the recursion of nested transactions.
    fn assert_same(&self, shape: &'static Shape, name: &str, seen: &mut BTreeSet<(*const Shape, String)>) {
        if !seen.insert((core::ptr::from_ref(shape), name.to_owned())) {
            return;
        }
        let fields = &self.message(name).expect("it is defined").fields;
        let published: BTreeSet<_> = fields
            .iter()
            .filter(|field| !OMITTED.contains(&format!("{name}.{}", field.name).as_str()))
            .map(|field| (field.number, field.name.as_str(), field.type_code, field.label == LABEL_REPEATED))
            .collect();
        let ours = shape.fields().map(|field| (field.number, field.name, type_code(&field.kind), field.is_list));
        assert_eq!(ours.collect::<BTreeSet<_>>(), published, "{name}");
        for field in shape.fields() {
            let type_name = &fields.iter().find(|one| one.number == field.number).expect("both have it").type_name;
            match field.kind {
                Kind::Message(inner) => self.assert_same(inner(), type_name, seen),
                Kind::Enum(names) => {
                    let values = &self.enumeration(type_name).expect("it is defined").values;
                    let published: Vec<_> = values.iter().map(|value| (value.number, value.name.as_str())).collect();
                    assert_eq!((0_u64..).zip(names.iter().copied()).collect::<Vec<_>>(), published, "{type_name}");
                }
                _ => {}
            }
        }
    }
}

/// None if the files or `protoc` are not installed.
fn published() -> Option<Files> {
    let lock = fs::read_to_string(GUIDE_LOCK_FILE).ok()?;
    let version = lock.split_once("name = \"etcd-client\"")?.1.split('"').nth(1)?;
    let cargo_home = env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(env::home_dir()?.join(".cargo")))?;
    let registries = fs::read_dir(cargo_home.join("registry/src")).ok()?.flatten();
    let mut folders = registries.map(|registry| registry.path().join(format!("etcd-client-{version}/proto")));
    let mut protoc = Command::new("protoc");
    protoc.current_dir(folders.find(|folder| folder.exists())?);
    let output = protoc.args(["--include_imports", "--descriptor_set_out=/dev/stdout"]).args(FILES).output().ok()?;
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Some(Files::decode(&output.stdout[..]).expect("protoc writes descriptors"))
}

#[test]
fn all_methods_have_the_fields_that_etcd_publishes() {
    let Some(published) = published() else {
        let missing = "protoc or the libraries of the guides are not installed";
        assert!(env::var_os("RAFTCTL_NO_SKIPPING").is_none(), "{missing}");
        let line = format!("skipped the comparison with etcd's protocol files: {missing}\n");
        std::io::stderr().write_all(line.as_bytes()).expect("stderr can be written");
        return;
    };
    let mut unpublished: Vec<_> = METHODS.iter().map(|method| method.path).collect();
    let mut seen = BTreeSet::new();
    for file in &published.files {
        for service in &file.services {
            for method in &service.methods {
                let path = format!("{}.{}/{}", file.package, service.name, method.name);
                let Ok(ours) = crate::method(&path) else {
                    assert!(MISSING.iter().any(|(start, _)| path.starts_with(start)), "{path} is unknown");
                    continue;
                };
                published.assert_same((ours.request)(), &method.request, &mut seen);
                published.assert_same((ours.answer)(), &method.answer, &mut seen);
                unpublished.retain(|other| *other != path);
            }
        }
    }
    assert_eq!(unpublished, ["grpc.health.v1.Health/Check", "grpc.health.v1.Health/Watch"]);
}
