//! `quorate.v1.Config`: checks the caller's rights, and runs the rules of [`quorate_config`] on the keys of a strong keyspace.
//!
//! The audit log records the prefix and the record keys that a call touches. It never records a value.

mod convert;
mod watch;

use convert::Refusal;
use quorate_base::mutant;
use quorate_config::{Action, App, Error};
use quorate_host::View;
use quorate_member::access::leader_watch;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::{Caller, Draft, KeyRange};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::config_server::Config;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Most apps in one response.
const PAGE_APPS: usize = 1_000;

/// The keys on which the calls about an app need rights.
fn records_of(app: &str) -> KeyRange {
    KeyRange::prefix(quorate_config::prefix(app))
}

/// Runs a read of an app on a view.
fn read_at<T>(
    view: &View,
    app: &str,
    read: impl FnOnce(&App<'_, '_>) -> Result<T, Error>,
) -> Result<T, Status> {
    App::open(&mut Draft::new(view), app).and_then(|app| read(&app)).map_err(convert::status)
}

/// The service of a keyspace.
pub struct ConfigService(pub Arc<Service>);

/// The turn of the changes in a keyspace, whose schemas may take long to check.
#[derive(Default)]
struct Turn(Arc<tokio::sync::Mutex<()>>);

impl ConfigService {
    /// Returns the newest state, if the caller may read the app.
    async fn readable<T>(&self, request: &Request<T>, app: &str) -> Result<Arc<View>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let view = if mutant!(SERVICES_1141_STALE_CONFIGURATION) {
            self.0.view()
        } else {
            self.0.linearizable().await?
        };
        self.0.may_read(&Known::of(request), &view, (&records_of(app)).into())?;
        Ok(view)
    }

    /// Returns the caller of a change. A change needs the right to read too, because its response and its errors show values.
    async fn writer<T>(&self, request: &Request<T>, app: &str) -> Result<Caller, Status> {
        let view =
            self.readable(request, app).await.map_err(quorate_member::errors::not_applied)?;
        self.0.may_write(&Known::of(request), &view, (&records_of(app)).into())?;
        self.0.caller(request)
    }

    async fn change<T>(
        &self,
        request: &Request<T>,
        app: &str,
        options: Option<&pb::ConfigChangeOptions>,
        action: Result<Action, Status>,
    ) -> Result<Response<pb::ConfigChangeResponse>, Status> {
        let (caller, action) = (self.writer(request, app).await?, action?);
        let pb::ConfigChangeOptions { if_version, comment, author } =
            options.cloned().unwrap_or_default();
        let user = Known::of(request).user().map(|name| String::from_utf8_lossy(name).into_owned());
        let now = quorate_env::time_of_day();
        let (author, time_ms) = (user.unwrap_or(author), now.as_millis() as u64);
        let request = quorate_config::Request { if_version, author, time_ms, comment };
        let app = app.to_owned();
        let change = move |draft: &mut Draft<'_>| {
            quorate_config::change(draft, &app, &request, &action).map_err(Refusal::from)
        };
        let changed =
            self.0.transact_slowly(&caller, &self.0.keyspace_state::<Turn>().0, change).await;
        let (changed, _) = changed.map_err(|it| it.0)?;
        let quorate_config::Changed { version, created, new_secrets } = changed;
        let created = created.map(convert::version);
        Ok(Response::new(pb::ConfigChangeResponse { version, created, new_secrets }))
    }
}

#[tonic::async_trait]
impl Config for ConfigService {
    async fn set(
        &self,
        request: Request<pb::ConfigSetRequest>,
    ) -> Result<Response<pb::ConfigChangeResponse>, Status> {
        let set = request.get_ref();
        self.change(&request, &set.app, set.options.as_ref(), convert::edit(set)).await
    }

    async fn rollback(
        &self,
        request: Request<pb::ConfigRollbackRequest>,
    ) -> Result<Response<pb::ConfigChangeResponse>, Status> {
        let pb::ConfigRollbackRequest { app, keys, to, options } = request.get_ref();
        let action =
            convert::keys(keys).map(|keys| Action::Rollback { to: *to, keys: keys.into() });
        self.change(&request, app, options.as_ref(), action).await
    }

    async fn release(
        &self,
        request: Request<pb::ConfigReleaseRequest>,
    ) -> Result<Response<pb::ConfigChangeResponse>, Status> {
        let pb::ConfigReleaseRequest { app, step, options } = request.get_ref();
        self.change(&request, app, options.as_ref(), convert::step(step.as_ref())).await
    }

    async fn delete(
        &self,
        request: Request<pb::ConfigDeleteRequest>,
    ) -> Result<Response<pb::ConfigDeleteResponse>, Status> {
        let pb::ConfigDeleteRequest { app, if_version } = request.get_ref();
        let caller = self.writer(&request, app).await?;
        let delete = |draft: &mut Draft<'_>| {
            quorate_config::delete(draft, app, *if_version).map_err(Refusal::from)
        };
        let (existed, _) = self.0.transact(&caller, delete).await.map_err(|it| it.0)?;
        Ok(Response::new(pb::ConfigDeleteResponse { existed }))
    }

    async fn get(
        &self,
        request: Request<pb::ConfigGetRequest>,
    ) -> Result<Response<pb::ConfigGetResponse>, Status> {
        let pb::ConfigGetRequest { app, keys, version, instance, reveal } = request.get_ref();
        let (view, keys) = (self.readable(&request, app).await?, convert::keys(keys)?);
        let snapshot =
            read_at(&view, app, |app| app.get(*version, instance, *reveal)?.select(keys))?;
        Ok(Response::new(convert::snapshot(snapshot)))
    }

    async fn history(
        &self,
        request: Request<pb::ConfigHistoryRequest>,
    ) -> Result<Response<pb::ConfigHistoryResponse>, Status> {
        let pb::ConfigHistoryRequest { app, keys, from } = request.get_ref();
        let (view, keys) = (self.readable(&request, app).await?, convert::keys(keys)?);
        let (versions, next) = read_at(&view, app, |app| app.history(*from, keys))?;
        let versions = versions.into_iter().map(convert::version).collect();
        Ok(Response::new(pb::ConfigHistoryResponse { versions, next }))
    }

    async fn diff(
        &self,
        request: Request<pb::ConfigDiffRequest>,
    ) -> Result<Response<pb::ConfigDiffResponse>, Status> {
        let pb::ConfigDiffRequest { app, keys, from, to } = request.get_ref();
        let (view, keys) = (self.readable(&request, app).await?, convert::keys(keys)?);
        Ok(Response::new(convert::diff(read_at(&view, app, |app| app.diff(*from, *to, keys))?)))
    }

    async fn list(
        &self,
        request: Request<pb::ConfigListRequest>,
    ) -> Result<Response<pb::ConfigListResponse>, Status> {
        let (known, view) = (Known::of(&request), self.0.linearizable().await?);
        let is_visible = |app: &str| self.0.sees(&known, &view, (&records_of(app)).into());
        let page = quorate_config::list(&view, &request.get_ref().from, PAGE_APPS, is_visible);
        let (apps, next) = page.map_err(convert::status)?;
        Ok(Response::new(pb::ConfigListResponse { apps, next: next.unwrap_or_default() }))
    }

    type WatchStream = watch::Responses;

    async fn watch(
        &self,
        request: Request<pb::ConfigWatchRequest>,
    ) -> Result<Response<watch::Responses>, Status> {
        let view = self.readable(&request, &request.get_ref().app).await?;
        watch::open(&self.0, request, &view).map(Response::new)
    }
}
