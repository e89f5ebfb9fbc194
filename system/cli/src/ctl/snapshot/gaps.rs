//! What a snapshot may lack, because replicas of an eventual or a causal keyspace did not answer.

use quorate_client::native::KeyspaceReplica;

use crate::ctl::json::Object;

/// A replica that did not answer.
#[derive(Debug, Clone)]
pub struct Gap {
    pub keyspace: String,
    /// The member. Its `why` says which writes may be missing.
    pub replica: KeyspaceReplica,
}

impl Gap {
    /// The gaps of one keyspace.
    pub fn all_of(keyspace: &str, replicas: &[KeyspaceReplica]) -> Vec<Gap> {
        let gap = |replica| Gap { keyspace: keyspace.to_owned(), replica };
        replicas.iter().cloned().map(gap).collect()
    }

    pub fn line(&self) -> String {
        let Gap { keyspace, replica: KeyspaceReplica { member, name, why, .. } } = self;
        format!(
            "Keyspace {keyspace} was saved without member {name} ({member:x}), and may lack {why}"
        )
    }

    pub fn as_json(&self) -> String {
        Object::new()
            .string("keyspace", &self.keyspace)
            .string("member", &self.replica.name)
            .value("memberId", self.replica.member)
            .string("writes", &self.replica.why)
            .end()
    }
}
