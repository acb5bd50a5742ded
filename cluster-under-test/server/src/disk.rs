//! The real file system, with latency measurements for syncs of the Raft log.

use crate::metrics::Metrics;
use squall_env::{
    Disk, Env, File, Mapped, OpenMode,
    real::{RealDisk, RealFile, TokioEnv},
};
use std::{future::Future, io, sync::Arc};

/// A directory in the real file system.
#[derive(Clone)]
pub struct ServerDisk {
    real: RealDisk,
    metrics: Arc<Metrics>,
}

impl ServerDisk {
    pub(crate) fn new(real: RealDisk, metrics: Arc<Metrics>) -> Self {
        ServerDisk { real, metrics }
    }
}

/// An open file.
pub struct ServerFile {
    real: RealFile,
    /// The metrics that record sync latency. Set only for files of the Raft log.
    sync_metrics: Option<Arc<Metrics>>,
}

impl Disk for ServerDisk {
    type File = ServerFile;

    fn within(&self, dir: &str) -> Self {
        ServerDisk {
            real: self.real.within(dir),
            metrics: self.metrics.clone(),
        }
    }

    async fn open(&self, path: &str, mode: OpenMode) -> io::Result<ServerFile> {
        let is_log = path.split('/').next() == Some(squall_cluster::LOG_DIR);
        Ok(ServerFile {
            real: self.real.open(path, mode).await?,
            sync_metrics: is_log.then(|| self.metrics.clone()),
        })
    }

    fn create_dir(&self, path: &str) -> impl Future<Output = io::Result<()>> + Send {
        self.real.create_dir(path)
    }

    fn rename(&self, from: &str, to: &str) -> impl Future<Output = io::Result<()>> + Send {
        self.real.rename(from, to)
    }

    fn remove(&self, path: &str) -> impl Future<Output = io::Result<()>> + Send {
        self.real.remove(path)
    }

    fn list(&self, dir: &str) -> impl Future<Output = io::Result<Vec<String>>> + Send {
        self.real.list(dir)
    }

    fn sync_dir(&self, dir: &str) -> impl Future<Output = io::Result<()>> + Send {
        self.real.sync_dir(dir)
    }
}

impl File for ServerFile {
    fn read_at(&self, offset: u64, len: usize) -> impl Future<Output = io::Result<Vec<u8>>> + Send {
        self.real.read_at(offset, len)
    }

    fn write_at(&self, offset: u64, data: Vec<u8>) -> impl Future<Output = io::Result<()>> + Send {
        self.real.write_at(offset, data)
    }

    fn append(&self, data: Vec<u8>) -> impl Future<Output = io::Result<u64>> + Send {
        self.real.append(data)
    }

    fn truncate(&self, len: u64) -> impl Future<Output = io::Result<()>> + Send {
        self.real.truncate(len)
    }

    fn allocate(&self, len: u64) -> impl Future<Output = io::Result<()>> + Send {
        self.real.allocate(len)
    }

    async fn sync_data(&self) -> io::Result<()> {
        let Some(metrics) = &self.sync_metrics else {
            return self.real.sync_data().await;
        };
        let start = TokioEnv::now();
        let result = self.real.sync_data().await;
        metrics.observe_wal_sync(TokioEnv::now().since(start));
        result
    }

    fn len(&self) -> impl Future<Output = io::Result<u64>> + Send {
        self.real.len()
    }

    fn map(&self) -> impl Future<Output = io::Result<Option<Mapped>>> + Send {
        self.real.map()
    }
}
