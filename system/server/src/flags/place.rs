//! The place of the member: `--zone` and `--weight`.

use crate::MemberPlaceChange;

use super::FlagError;
use super::settings::Settings;

/// What the flags say about the place of the member. It publishes nothing without them.
///
/// # Errors
/// The name of the zone is too long or has other characters than it may have.
pub fn of(settings: &Settings) -> Result<MemberPlaceChange, FlagError> {
    let given = |name: &str| settings.is_given(name);
    let place = MemberPlaceChange {
        zone: given("zone").then(|| settings.text("zone").to_owned()),
        weight: given("weight")
            .then(|| u32::try_from(settings.count("weight")).expect("its bound fits")),
        draining: None,
    };
    place
        .check()
        .map_err(|why| FlagError(format!("--zone ({}): {why}", settings.get("zone").origin)))?;
    Ok(place)
}
