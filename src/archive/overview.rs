//! Sums up a folder from the names of its objects and from its head, without downloading any data.

use crate::folder::Folder;
use crate::rules::catalog::{Catalog, Span};
use crate::rules::{Head, Result};

pub struct Overview {
    pub spans: Vec<Span>,
    /// The size of the contents of all objects.
    pub bytes: u64,
    /// None if the head cannot be read, as without its key.
    pub head: Option<Head>,
    /// The short names of the backup keys that it needs, the present one first.
    pub key_ids: Vec<String>,
}

impl Overview {
    pub fn read(folder: &Folder) -> Result<Overview> {
        let head = match Head::read(folder) {
            Err(error) if error.is_unavailable() => return Err(error),
            head => head.ok(),
        };
        let catalog = Catalog::read(folder, &[])?;
        let former = head.iter().flat_map(|head| &head.former_keys).map(|former| former.id.clone());
        Ok(Overview {
            spans: catalog.spans(&head.clone().unwrap_or_default()),
            bytes: catalog.names().map(|name| name.bytes()).sum(),
            key_ids: folder.key_of_head()?.into_iter().chain(former).collect(),
            head,
        })
    }
}
