//! Consensus without real machines: the golden scripts, model checking, simulated clusters, deliberate bugs, and the
//! lessons. They are one program, because each further one would have to be linked with the simulator.

mod cores;
mod explore;
mod learn;
mod losses;
mod repairs;
mod rules;
mod scripts;
mod swarm;
