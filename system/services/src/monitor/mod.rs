//! `quorate.v1.Monitor` and `quorate.v1.Faults`: what the dashboard and `quorate top` show.
//!
//! | file | contents |
//! |---|---|
//! | [`peers`] | collects the load of all members |
//! | [`report`] | the state of the members, and the alarms |
//! | [`faults`] | passes faults on to the supervisor of a local cluster |
//!
//! A member does no work for this module while it has no requests and nobody watches.

pub mod faults;
pub mod peers;
mod report;

use faults::LocalCluster;
use peers::Question;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::known::Known;
use quorate_member::load::{KEPT_SECONDS, heat, now};
use quorate_member::service::Service;
use quorate_member::{audit, keyspace};
use quorate_store::DEFAULT_KEYSPACE;
use quorate_store::touch::Span;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::monitor_server::Monitor;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

/// The service `Monitor`.
#[derive(Clone)]
pub struct MonitorService {
    pub service: Arc<Service>,
    pub local: Option<LocalCluster>,
}

/// A number of a request, or its default instead of 0.
fn limited(field: &str, value: u32, default: u32, most: u32) -> Result<u32, Status> {
    match value {
        0 => Ok(default),
        _ if value <= most => Ok(value),
        _ => Err(Status::invalid_argument(format!(
            "quorate: {field} is {value}: at most {most} are possible"
        ))),
    }
}

impl MonitorService {
    /// Sends a report each second, until the client has gone or has lost its rights.
    async fn send_reports(
        self,
        mut caller: StreamAuthorization,
        (mut span, step): (u32, u32),
        reports: &mpsc::Sender<Result<pb::MonitorReport, Status>>,
    ) -> Result<(), Status> {
        let service = &self.service;
        // The room is reserved first, so that a slow reader gets no old report.
        while let Ok(room) = reports.reserve().await {
            let is_root = caller.is_root(service, &service.view())?;
            let end = now().as_secs() as u32;
            let mut report = report::collect(service, end, span, step).await;
            let view = service.view();
            let is_seen = |alarm: &pb::MonitorAlarm| {
                alarm.keyspace.is_empty()
                    || keyspace::may_name(service, caller.known(), &view, &alarm.keyspace)
            };
            report.alarms.retain(is_seen);
            let statuses = report.members.iter_mut().filter_map(|member| member.status.as_mut());
            statuses.for_each(|status| status.alarms.retain(is_seen));
            drop(view);
            if let Some(local) = self.local.as_ref().filter(|_| is_root) {
                report.local = local.describe().await;
            }
            room.send(Ok(report));
            // A report begins shortly after a second has ended, so that the second is complete at all members.
            let rest = Duration::from_millis(1_050 - u64::from(now().subsec_millis()));
            tokio::time::sleep(rest).await;
            span = (now().as_secs() as u32).saturating_sub(end).min(KEPT_SECONDS) + step + 1;
        }
        Ok(())
    }
}

#[tonic::async_trait]
impl Monitor for MonitorService {
    type WatchStream = ReceiverStream<Result<pb::MonitorReport, Status>>;

    async fn watch(
        &self,
        request: Request<pb::MonitorWatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let asked = request.get_ref();
        let span = limited("span_seconds", asked.span_seconds, 300, KEPT_SECONDS)?;
        let step = limited("step_seconds", asked.step_seconds, 1, 60)?;
        let caller = StreamAuthorization::of(Known::of(&request), self.service.view().auth());
        let (monitor, (reports, stream)) = (self.clone(), mpsc::channel(1));
        quorate_env::spawn(async move {
            if let Err(refusal) = monitor.send_reports(caller, (span, step), &reports).await {
                // The client may have gone.
                let _ = reports.send(Err(refusal)).await;
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }

    async fn heat_map(
        &self,
        request: Request<pb::HeatMapRequest>,
    ) -> Result<Response<pb::HeatMapResponse>, Status> {
        let (service, known) = (self.service.clone(), Known::of(&request));
        let pb::HeatMapRequest { keyspace, prefix, step_seconds } = request.into_inner();
        let step = limited("step_seconds", step_seconds, heat::WINDOW, 60)?;
        if step % heat::WINDOW != 0 {
            let why = format!("quorate: step_seconds is {step}: it must be a multiple of 10");
            return Err(Status::invalid_argument(why));
        }
        let view = service.view();
        let id = match keyspace.as_str() {
            "" | DEFAULT_KEYSPACE => Some(0),
            name => {
                audit::note_keyspace(name);
                view.keyspaces().find(name).map(|keyspace| keyspace.id)
            }
        };
        let id = match id {
            Some(id) if id == 0 || service.may_enter(&known, &view, id)? => id,
            Some(_) | None => return Err(keyspace::unseen(&view, &keyspace)),
        };
        let since = (now().as_secs() as u32 / step + 1).saturating_sub(heat::COLUMNS) * step;
        let question = Question { since, keyspace: Some(id), prefix, step, ..Question::default() };
        let replies = peers::ask_all(&service, question).await;
        let background = service.background.clone();
        let map = background.run(move || {
            let mut samples: Vec<_> = replies.into_values().flat_map(|it| it.samples).collect();
            samples.retain(|sample| service.sees_in(&known, &view, id, Span::key(&sample.key)));
            heat::map(samples, since, step)
        });
        Ok(Response::new(map.await))
    }
}
