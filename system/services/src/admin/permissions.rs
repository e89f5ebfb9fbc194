//! Which permissions a caller sees in the description of a keyspace.

use quorate_host::View;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::{Auth, ROOT, Role};
use quorate_wire::native::v1 as pb;
use std::collections::BTreeMap;

/// The permissions of roles by keyspace: of all roles for an administrator, of its own roles for any other user.
pub fn permissions(
    service: &Service,
    known: &Known,
    catalogue: &View,
) -> BTreeMap<u64, Vec<pb::KeyspacePermission>> {
    let users: &Auth = catalogue.auth();
    let sees_all = service.may_manage(known, catalogue).is_ok();
    let own = known.user().and_then(|name| users.user(name));
    let default = users.roles().filter_map(|name| Some((name, 0, users.role(name)?)));
    let mut all: BTreeMap<u64, Vec<pb::KeyspacePermission>> = BTreeMap::new();
    for (name, keyspace, role) in default.chain(users.elsewhere()) {
        let is_seen = sees_all || own.is_some_and(|user| user.roles.contains(name));
        if is_seen && name != ROOT {
            all.entry(keyspace).or_default().extend(of_role(name, role));
        }
    }
    all
}

fn of_role(name: &[u8], role: &Role) -> impl Iterator<Item = pb::KeyspacePermission> {
    let name = String::from_utf8_lossy(name).into_owned();
    role.iter().map(move |(range, allows)| pb::KeyspacePermission {
        role: name.clone(),
        permission: Some(quorate_member::convert::permission(range, *allows)),
    })
}
