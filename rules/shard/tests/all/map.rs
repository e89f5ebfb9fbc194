//! The map from keys to shards.

use bytes::Bytes;
use quorate_base::Dice;
use quorate_store::shard::{FIRST_KEY, MAX_SHARDS, ShardSet, between, tag};
use quorate_store::{KeyRange, ShardMap};

fn keys() -> impl Iterator<Item = Bytes> {
    (0..20_000).map(|number| format!("key/{number}").into())
}

/// Stored data depends on these owners.
#[test]
fn the_owners_of_keys_never_change() {
    let keys = ["a", "orders/17", "{jobs}", "{jobs}/lock/1", "{open", "\0"];
    let owners = [2, 8, 64].map(|count| keys.map(|key| ShardMap::of(count).owner(key.as_bytes())));
    assert_eq!(owners, [[0, 1, 1, 1, 0, 0], [0, 4, 5, 5, 3, 2], [58, 51, 55, 55, 3, 63]]);
}

#[test]
fn shards_get_even_shares_and_a_further_shard_takes_keys_only_for_itself() {
    for count in [2, 3, 8, 16, MAX_SHARDS] {
        let (before, after) = (ShardMap::of(count - 1), ShardMap::of(count));
        let mut shares = vec![0.0; count as usize];
        for key in keys() {
            let owner = after.owner(&key);
            assert!(
                owner == before.owner(&key) || owner == count - 1,
                "{key:?} moves without need"
            );
            shares[owner as usize] += f64::from(count) / 20_000.0;
        }
        assert!(shares.iter().all(|share| (0.75..1.25).contains(share)), "{shares:?}");
    }
}

#[test]
fn a_map_agrees_with_a_number_of_shards_for_each_key() {
    let prefixes = ["a", "b", "{t}", "{u}", "{v}", "~"];
    let keys: Vec<Bytes> = prefixes
        .iter()
        .flat_map(|it| ["", "1", "2"].map(|end| format!("{it}{end}").into()))
        .collect();
    let owner = |key: &Bytes, count| ShardMap::of(count).owner(key);
    for seed in 0..100 {
        let (mut dice, mut map, mut counts) =
            (Dice::new(seed), ShardMap::of(4), vec![4; keys.len()]);
        for _ in 0..20 {
            let (count, mut any) =
                (dice.between(1, 9) as u32, || keys[dice.below(18) as usize].clone());
            let Some(rest) = map.unmoved(&any(), count) else { continue };
            let (end, pinned) = (any(), Vec::from_iter(tag(&any()).map(Bytes::copy_from_slice)));
            let is_inside = end > rest.key && rest.contains(&end);
            let page = if is_inside { between(rest.key, Some(end)) } else { rest };
            map.assign(&page, count, &pinned);
            let probe = KeyRange { key: any(), end: any() };
            for (key, has) in keys.iter().zip(&mut counts) {
                let is_pinned = pinned.iter().any(|tag| key.starts_with(tag));
                if page.contains(key) && (!is_pinned || owner(key, count) == owner(key, *has)) {
                    *has = count;
                }
                assert_eq!(map.owner(key), owner(key, *has), "seed {seed}: {key:?} in {map:?}");
                assert!(
                    !probe.contains(key) || map.owners(&probe).covers(ShardSet::of(map.owner(key)))
                );
                assert!(
                    *has == count || map.unmoved(&FIRST_KEY, count).is_some_and(|it| it.key <= key)
                );
            }
        }
    }
}
