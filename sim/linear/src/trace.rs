//! Records the steps of a search, so that it can return a linearization.

/// A sentinel step index, used when a linearization has no steps yet or when recording is disabled.
pub(crate) const NO_TRACE: u32 = u32::MAX;

/// One step of a linearization: the call, the index of the previous step, and the event that the
/// search was processing when it linearized the call.
struct Step {
    before: u32,
    call: u32,
    event: u32,
}

/// A tree of steps in which each path from the root is a partial linearization. It records steps
/// only if a linearization was requested.
pub(crate) struct Trace {
    steps: Option<Vec<Step>>,
    /// For each call, the events at which it was invoked and returned.
    spans: Vec<(u32, u32)>,
}

impl Trace {
    pub(crate) fn new(order: bool) -> Trace {
        Trace {
            steps: order.then(Vec::new),
            spans: vec![],
        }
    }

    /// Resizes `spans` so that it has one entry for each call, where `calls` is the number of
    /// calls.
    pub(crate) fn resize(&mut self, calls: usize) {
        self.spans.resize(calls, (u32::MAX, u32::MAX));
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.steps.is_some()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.steps
            .as_ref()
            .map_or(0, |steps| steps.len() * size_of::<Step>())
    }

    pub(crate) fn invoked(&mut self, call: u32, event: usize) {
        self.spans[call as usize].0 = event as u32;
    }

    pub(crate) fn returned(&mut self, call: u32, event: usize) {
        self.spans[call as usize].1 = event as u32;
    }

    /// Records that `call` is linearized at `event`, after the step `before`. Returns the index of
    /// the new step.
    #[inline]
    pub(crate) fn record(&mut self, before: u32, call: u32, event: usize) -> u32 {
        let Some(steps) = &mut self.steps else {
            return NO_TRACE;
        };
        steps.push(Step {
            before,
            call,
            event: event as u32,
        });
        (steps.len() - 1) as u32
    }

    /// Returns the linearization that ends with the step `last`. A call that was overwritten
    /// without being observed has no step, so it is inserted just before a call that overwrote it.
    pub(crate) fn order(
        &self,
        last: u32,
        overwrites: impl Fn(u32) -> bool,
        returns: impl Fn(u32) -> bool,
    ) -> Vec<u32> {
        let Some(trace) = &self.steps else {
            return vec![];
        };
        let mut steps: Vec<&Step> = vec![];
        let mut at = last;
        while at != NO_TRACE {
            steps.push(&trace[at as usize]);
            at = trace[at as usize].before;
        }
        steps.reverse();
        let mut has_step = vec![false; self.spans.len()];
        steps
            .iter()
            .for_each(|step| has_step[step.call as usize] = true);
        let mut unobserved: Vec<u32> = (0..self.spans.len() as u32)
            .filter(|call| !has_step[*call as usize] && returns(*call))
            .collect();
        let mut order = Vec::with_capacity(self.spans.len());
        for step in steps {
            if overwrites(step.call) && !unobserved.is_empty() {
                let was_open = |call: &u32| {
                    let (invoked, returned) = self.spans[*call as usize];
                    invoked < step.event && step.event <= returned
                };
                let (now, rest): (Vec<u32>, Vec<u32>) = unobserved.into_iter().partition(was_open);
                order.extend(now);
                unobserved = rest;
            }
            order.push(step.call);
        }
        order
    }
}
