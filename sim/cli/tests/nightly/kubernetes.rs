//! Runs one job of a Kubernetes CronJob: its indexed pods, their volumes and their environment.

use super::site::{Files, Outcome, Site, list, scalar, unpack};
use serde_json::Value;
use std::{collections::BTreeMap, fs, os::unix::fs::PermissionsExt as _, path::PathBuf};

/// Creates the volumes of a pod, and returns a map from each mount path to the local directory that
/// emulates it.
fn mounts(site: &Site, objects: &[Value], pod: &Value) -> BTreeMap<String, PathBuf> {
    let object = |kind: &str, name: &Value| {
        objects
            .iter()
            .find(|o| o["kind"] == kind && o["metadata"]["name"] == *name)
            .expect(kind)
    };
    let mount = |mount: &Value| {
        let volume = list(&pod["volumes"])
            .into_iter()
            .find(|volume| volume["name"] == mount["name"])
            .unwrap();
        let dir = if let Some(map) = volume.get("configMap") {
            let data = &object("ConfigMap", &map["name"])["data"];
            let file = |item: &Value| {
                (
                    scalar(&item["path"]).into(),
                    scalar(&data[scalar(&item["key"])]).into_bytes(),
                )
            };
            // The kubelet links to a hidden directory.
            let dir = site.fresh_directory();
            unpack(
                &list(&map["items"]).iter().map(file).collect::<Files>(),
                &dir.join("..data"),
            );
            for item in list(&map["items"]) {
                let mode = fs::Permissions::from_mode(item["mode"].as_u64().unwrap() as u32);
                fs::set_permissions(dir.join("..data").join(scalar(&item["path"])), mode).unwrap();
            }
            for name in fs::read_dir(dir.join("..data"))
                .unwrap()
                .map(|entry| entry.unwrap().file_name())
            {
                std::os::unix::fs::symlink(PathBuf::from("..data").join(&name), dir.join(name))
                    .unwrap();
            }
            dir
        } else {
            let claim = object(
                "PersistentVolumeClaim",
                &volume["persistentVolumeClaim"]["claimName"],
            );
            assert_eq!(claim["spec"]["accessModes"][0], "ReadWriteMany");
            fs::create_dir_all(site.path("volume")).unwrap();
            site.path("volume")
        };
        (scalar(&mount["mountPath"]), dir)
    };
    list(&pod["containers"][0]["volumeMounts"])
        .iter()
        .map(mount)
        .collect()
}

/// Runs all pods concurrently. The outcome's exit code is the highest of the pods' exit codes,
/// because the job succeeds only if every pod exits with 0.
pub fn job(site: &Site, number: u64) -> Outcome {
    let objects = site.documents("squall-night.yaml");
    let cron = &objects
        .iter()
        .find(|object| object["kind"] == "CronJob")
        .unwrap()["spec"];
    let (job, uid) = (&cron["jobTemplate"]["spec"], format!("uid-{number}"));
    assert!(
        cron["suspend"].is_null()
            && job["activeDeadlineSeconds"].is_u64()
            && job["parallelism"] == job["completions"]
    );
    let container = &job["template"]["spec"]["containers"][0];
    assert_eq!(container["image"], "rust:1");
    let mounts = mounts(site, &objects, &job["template"]["spec"]);
    let variable = |variable: &Value| {
        let value = match variable["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
            Some("metadata.labels['batch.kubernetes.io/job-name']") => "squall-now".to_string(),
            Some("metadata.labels['batch.kubernetes.io/controller-uid']") => uid.clone(),
            Some(field) => panic!("unknown field {field}"),
            None => mounts[&scalar(&variable["value"])].display().to_string(),
        };
        (scalar(&variable["name"]), value)
    };
    let variables: Vec<(String, String)> = list(&container["env"]).iter().map(variable).collect();
    let words: Vec<String> = [list(&container["command"]), list(&container["args"])]
        .concat()
        .iter()
        .map(scalar)
        .collect();
    let is_expanded = |word: &String| {
        word.contains("$$")
            || variables
                .iter()
                .any(|(name, _)| word.contains(&format!("$({name})")))
    };
    assert!(
        !words.iter().any(is_expanded),
        "Kubernetes would change the script"
    );
    // The pods poll for each other.
    site.install("fast/sleep", "#!/bin/sh\nexec /bin/sleep 0.1\n");
    let pod = |index: u64| {
        let mut command = site.command("timeout", &site.fresh_directory());
        command
            .arg("200")
            .args(&words)
            .envs(variables.clone())
            .env("JOB_COMPLETION_INDEX", index.to_string());
        command
            .env(
                "PATH",
                format!("{}:{}", site.path("fast").display(), site.rust_path()),
            )
            .env("TMPDIR", site.fresh_directory());
        site.execute(&format!("pod {index}"), &mut command)
    };
    let exit = std::thread::scope(|scope| {
        let pods: Vec<_> = (0..job["completions"].as_u64().unwrap())
            .map(|index| scope.spawn(move || pod(index)))
            .collect();
        pods.into_iter()
            .map(|pod| pod.join().unwrap())
            .max()
            .unwrap()
    });
    let fails_index = |rule: &Value| {
        rule["action"] == "FailIndex" && list(&rule["onExitCodes"]["values"]).contains(&exit.into())
    };
    assert!(
        exit == 0
            || list(&job["podFailurePolicy"]["rules"])
                .iter()
                .any(fails_index),
        "exit {exit} is retried:\n{}",
        site.take_log()
    );
    Outcome {
        exit,
        junit: site.path(&format!("volume/runs/squall-now-{uid}/junit.xml")),
        history: site.path("volume"),
    }
}
