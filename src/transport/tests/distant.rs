//! Congestion control on a simulated link with a round trip of 50 ms: real QUIC connections in virtual time.

use std::collections::VecDeque;

use quinn::congestion::{ControllerFactory, CubicConfig};
use quinn_proto::{DatagramEvent, Dir, StreamId};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;
use crate::congestion::LossTolerance;

const ONE_WAY: Duration = Duration::from_millis(25);

/// The bottleneck that all flows share.
#[derive(Clone, Copy, Debug)]
struct Link {
    mbit_per_second: f64,
    queue_ms: u64,
    loss: f64,
    jitter_ms: f64,
}

/// One end of a flow.
struct End {
    endpoint: quinn_proto::Endpoint,
    connection: Option<quinn_proto::Connection>,
    stream: Option<StreamId>,
    arriving: VecDeque<(Instant, BytesMut)>,
    received_bytes: usize,
}

impl End {
    /// The sender and the receiver.
    fn pair(is_tolerant: bool, now: Instant) -> [End; 2] {
        let configs = node_configs(&node_identity(&authority(), 1), TIMEOUT, &crate::Callers::default()).unwrap();
        let cubic = Arc::new(CubicConfig::default());
        let controller: Arc<dyn ControllerFactory + Send + Sync> =
            if is_tolerant { Arc::new(LossTolerance(cubic)) } else { cubic };
        let mut transport = endpoint::transport_config(endpoint::Path::Network, TIMEOUT, None);
        transport
            .congestion_controller_factory(controller)
            .initial_mtu(1_452)
            .min_mtu(1_452)
            .mtu_discovery_config(None);
        transport.stream_receive_window((4_u32 << 20).into());
        let (transport, mut server, mut client) =
            (Arc::new(transport), configs.of_endpoint(), configs.bulk.for_network());
        server.transport_config(transport.clone());
        client.transport_config(transport);
        let mut ends = [None, Some(Arc::new(server))].map(|server| End {
            endpoint: quinn_proto::Endpoint::new(Arc::default(), server, true, Some([1; 32])),
            connection: None,
            stream: None,
            arriving: VecDeque::new(),
            received_bytes: 0,
        });
        ends[0].connection =
            Some(ends[0].endpoint.connect(now, client, loopback(1), &any_server_name(CLUSTER)).unwrap().1);
        ends
    }

    /// Takes the packets that are due, and returns those to send.
    fn step(&mut self, now: Instant) -> Vec<BytesMut> {
        let mut out = Vec::new();
        while self.arriving.front().is_some_and(|(due, _)| *due <= now) {
            match self.endpoint.handle(now, loopback(1), None, None, self.arriving.pop_front().unwrap().1, &mut out) {
                Some(DatagramEvent::NewConnection(new)) => {
                    self.connection = Some(self.endpoint.accept(new, now, &mut out, None).unwrap().1);
                }
                Some(DatagramEvent::ConnectionEvent(_, event)) => self.connection.as_mut().unwrap().handle_event(event),
                _ => {}
            }
        }
        let Some(connection) = &mut self.connection else { return Vec::new() };
        connection.handle_timeout(now);
        while connection.poll().is_some() {}
        match (self.stream, connection.side().is_client()) {
            (None, true) => self.stream = connection.streams().open(Dir::Bi),
            (None, false) => self.stream = connection.streams().accept(Dir::Bi),
            (Some(id), true) => while connection.send_stream(id).write(&[0; 1 << 18]).is_ok() {},
            (Some(id), false) => {
                let mut stream = connection.recv_stream(id);
                let mut chunks = stream.read(true).unwrap();
                while let Ok(Some(chunk)) = chunks.next(usize::MAX) {
                    self.received_bytes += chunk.bytes.len();
                }
            }
        }
        let next = || {
            out.clear();
            connection.poll_transmit(now, 1, &mut out).map(|_| BytesMut::from(&out[..]))
        };
        core::iter::from_fn(next).collect()
    }
}

/// MiB a second of each flow. `flows` says which of them tolerate loss; the others use plain Cubic.
fn rates<const N: usize>(link: Link, flows: [bool; N], seconds: u64) -> [f64; N] {
    let (began, mut random) = (Instant::now(), StdRng::seed_from_u64(1));
    let (mut flows, mut free_at) = (flows.map(|is_tolerant| End::pair(is_tolerant, began)), [began; 2]);
    for tick in 0..seconds * 1_000 {
        let (now, first) = (began + Duration::from_millis(tick), random.random_range(0..N));
        let delay = ONE_WAY + Duration::from_secs_f64(link.jitter_ms / 1e3 * random.random::<f64>());
        for (flow, side) in (0..2 * N).map(|end| ((first + end / 2) % N, end % 2)) {
            for packet in flows[flow][side].step(now) {
                if free_at[side] <= now + Duration::from_millis(link.queue_ms) && !random.random_bool(link.loss) {
                    let sending = Duration::from_secs_f64(packet.len() as f64 * 8e-6 / link.mbit_per_second);
                    free_at[side] = free_at[side].max(now) + sending;
                    flows[flow][1 - side].arriving.push_back((free_at[side] + delay, packet));
                }
            }
        }
    }
    flows.map(|[_, receiver]| receiver.received_bytes as f64 / f64::from(1 << 20) / seconds as f64)
}

#[test]
#[ignore = "thorough"]
fn random_loss_does_not_starve_a_distant_transfer() {
    for jitter_ms in [0.0, 4.0] {
        let link = Link { mbit_per_second: 1_000.0, queue_ms: 50, loss: 0.01, jitter_ms };
        let [tolerant, plain] = rates(link, [true, false], 3);
        println!("{link:?}: {tolerant:.2} MiB/s, plain Cubic {plain:.2}");
        assert!(tolerant > 10.0 && plain < 2.0);
    }
}

#[test]
#[ignore = "thorough"]
fn a_competing_flow_keeps_most_of_what_it_gets_beside_plain_cubic() {
    let links = [(20.0, 50, 0.0), (20.0, 10, 0.0), (20.0, 4, 0.0), (40.0, 4, 0.0), (20.0, 50, 0.01), (20.0, 4, 0.001)];
    let shares = links.map(|(mbit_per_second, queue_ms, loss)| {
        let link = Link { mbit_per_second, queue_ms, loss, jitter_ms: 1.0 };
        let fair = rates(link, [false; 2], 20).iter().sum::<f64>() / 2.0;
        let [tolerant, plain] = rates(link, [true, false], 20);
        println!("{link:?}: {tolerant:.2} MiB/s, plain Cubic {plain:.2}, which gets {fair:.2} beside itself");
        plain / fair
    });
    assert!(shares.iter().all(|share| *share > 0.6), "{shares:?}");
}
