using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Graft.NodeProcess;
using Graft.Testing;
using k8s;
using k8s.Models;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs the pods of Kubernetes manifests as local processes, with their commands and environment. Only names and paths
/// differ: pod names become local addresses, and volumes become directories.
/// </summary>
internal sealed partial class Pods : IAsyncDisposable
{
    internal const string Secret = "a secret that is long enough to be one";

    private const int Count = 5;

    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly string _root = Directory.CreateTempSubdirectory("graft-pods-").FullName;
    private readonly string[] _addresses =
    [
        .. Enumerable.Range(0, Count).Select(static _ => FreePorts.Reserve().ToString()),
    ];
    private readonly Process?[] _running = new Process?[Count];
    private readonly int[] _starts = new int[Count];
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(5) };
    private readonly List<Process> _commands = [];
    private readonly List<object> _resources;
    private readonly V1PodSpec _node;

    /// <param name="manifests">The manifests, or null for deploy/kubernetes.yaml without TLS and stop delay.</param>
    internal Pods(string? manifests = null)
    {
        manifests ??= ReadManifests(hasTls: false)
            .Replace("GRAFT_STOP_DELAY, value: 5s", "GRAFT_STOP_DELAY, value: 0s", StringComparison.Ordinal);
        _resources = KubernetesYaml.LoadAllFromString(manifests, typeMap: null, strict: true);
        _node = _resources.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        CreateSecret("graft", "secret", Secret);
        File.WriteAllText(PathOf("graft"), $"#!/bin/sh\nexec {GraftCommand.InShell} \"$@\"\n");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(
                PathOf("graft"),
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
            );
        }
    }

    internal CancellationToken Bound => _bound.Token;

    internal Uri[] Servers => [.. _addresses.Select(static address => new Uri($"http://{address}"))];

    /// <summary>The addresses of the three pods that the manifest lists.</summary>
    internal string Cluster => string.Join(',', _addresses[..3]);

    internal string Said =>
        string.Join(
            '\n',
            Directory
                .EnumerateFiles(_root, "*.log")
                .Order(StringComparer.Ordinal)
                .Select(static file => $"{Path.GetFileName(file)}:\n{File.ReadAllText(file)}")
        );

    internal string SecretFile => PathOf("secrets/graft/secret");

    /// <summary>Returns deploy/kubernetes.yaml, optionally as the <c>sed</c> command in its header edits it.</summary>
    internal static string ReadManifests(bool hasTls)
    {
        string[] lines = File.ReadAllLines(Path.Join(SourceTree.Root, "deploy", "kubernetes.yaml"));
        return string.Join(
            '\n',
            hasTls
                ? lines
                : lines
                    .Where(static line => !line.EndsWith("#tls", StringComparison.Ordinal))
                    .Select(static line => line.Replace("#no-tls ", "", StringComparison.Ordinal))
        );
    }

    internal string AddressOf(int pod) => _addresses[pod];

    internal string VolumeOf(int pod) => PathOf($"data{pod}");

    /// <summary>Starts a pod on its volume without waiting for readiness.</summary>
    internal void Start(int pod)
    {
        V1Container container = _node.Containers[0];
        _starts[pod]++;
        _running[pod] = Process.Start(Prepare(pod, _node, [.. container.Command, .. container.Args], LogOf(pod)));
    }

    /// <summary>Sets a key of a Kubernetes Secret.</summary>
    internal void CreateSecret(string name, string key, string value)
    {
        string file = Path.Join(Directory.CreateDirectory(PathOf($"secrets/{name}")).FullName, key);
        File.WriteAllText(file, value);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.GroupRead);
        }
    }

    /// <summary>Runs a shell command that must succeed, as <c>kubectl exec</c> does, and returns its output.</summary>
    internal Task<string> ExecAsync(int pod, string line) => ExecAsync(pod, _node, ["sh", "-c", line]);

    internal Task<string> RunPreStopHookAsync(int pod) =>
        ExecAsync(pod, _node, _node.Containers[0].Lifecycle.PreStop.Exec.Command);

    internal Task<string> RunJobAsync()
    {
        V1PodSpec job = _resources.OfType<V1Job>().Single().Spec.Template.Spec;
        return ExecAsync(0, job, job.Containers[0].Command);
    }

    /// <summary>Sends SIGTERM and waits for the exit, as Kubernetes does when it deletes a pod.</summary>
    internal async Task StopAsync(int pod)
    {
        ProcessSignal.Send(_running[pod]!, ProcessSignal.Terminate);
        await _running[pod]!.WaitForExitAsync(Bound);
    }

    /// <summary>Simulates the loss of the machine and its volume.</summary>
    internal async Task LoseAsync(int pod)
    {
        _running[pod]!.Kill(entireProcessTree: true);
        await _running[pod]!.WaitForExitAsync(Bound);
        Directory.Delete(VolumeOf(pod), recursive: true);
    }

    /// <summary>Runs a graft command with the cluster secret and asserts its exit code.</summary>
    internal async Task<string> RunAsync(int code, params string[] typed)
    {
        GraftCommand ended = await GraftCommand.RunAsync(
            "",
            [.. typed, "--secret-file", SecretFile, "--config", "none"],
            Bound,
            _root
        );
        Assert.True(
            ended.Code == code,
            $"graft {string.Join(' ', typed)} ended with {ended.Code}, not {code}:\n{ended.Out}{ended.Error}\n{Said}"
        );
        return ended.Out;
    }

    /// <summary>Returns the status code of a probe, or null if the pod does not respond.</summary>
    internal async Task<HttpStatusCode?> ProbeAsync(int pod, string path)
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync(new Uri(Servers[pod], path), Bound);
            return answer.StatusCode;
        }
        catch (Exception silent)
            when (silent is HttpRequestException or TaskCanceledException && !Bound.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Waits until pods are ready, as a Service does.</summary>
    internal async Task UntilReadyAsync(params int[] pods)
    {
        foreach (int pod in pods)
        {
            await Poll.UntilAsync(
                async () =>
                {
                    Assert.False(_running[pod]!.HasExited, $"Pod {pod} has ended.\n{Said}");
                    return await ProbeAsync(pod, "/readyz") == HttpStatusCode.OK;
                },
                () => $"Pod {pod} isn't ready.\n{Said}"
            );
        }
    }

    /// <summary>
    /// Asserts that these pods are ready and belong to the same cluster, with the given number of voters.
    /// </summary>
    /// <returns>The output of <c>graft status</c>.</returns>
    internal async Task<string> AssertOneClusterAsync(int voters, params int[] pods)
    {
        await UntilReadyAsync(pods);
        string[] clusters = await Task.WhenAll(pods.Select(ReadClusterAsync));
        Assert.Single(clusters.Distinct());
        string status = await RunAsync(0, "status", "-c", _addresses[pods[0]]);
        Assert.Contains($"/{voters} voters", status, StringComparison.Ordinal);
        return status;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Process process in _running.OfType<Process>().Concat(_commands))
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
                await process.WaitForExitAsync(CancellationToken.None);
            }

            process.Dispose();
        }

        _http.Dispose();
        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private ProcessStartInfo Prepare(int pod, V1PodSpec spec, IEnumerable<string> command, string log)
    {
        V1Container container = Assert.Single(spec.Containers);
        var start = new ProcessStartInfo(
            "/bin/sh",
            ["-c", "exec \"$@\" >>\"$0\" 2>&1", log, .. command.Select(Localize)]
        )
        {
            WorkingDirectory = _root,
        };
        start.Environment["PATH"] = $"{_root}:{Environment.GetEnvironmentVariable("PATH")}";
        start.Environment["HOSTNAME"] = $"graft-{pod}";
        start.Environment["GRAFT_CONFIG"] = "none";
        foreach (V1EnvFromSource source in container.EnvFrom ?? [])
        {
            foreach (string file in Directory.GetFiles(PathOf($"secrets/{source.SecretRef.Name}")))
            {
                start.Environment[Path.GetFileName(file)] = File.ReadAllText(file);
            }
        }

        foreach (V1EnvVar variable in container.Env ?? [])
        {
            start.Environment[variable.Name] =
                variable.ValueFrom?.FieldRef.FieldPath == "metadata.namespace" ? "default" : Localize(variable.Value);
        }

        return start;

        string Localize(string text)
        {
            string local = MountPoint()
                .Replace(text, match =>
                    DirectoryOf(container.VolumeMounts.Single(each => each.MountPath == match.Value))
                )
                .Replace("$HOSTNAME.graft.$NAMESPACE.svc:8080", _addresses[pod], StringComparison.Ordinal)
                .Replace("0.0.0.0:8080", _addresses[pod], StringComparison.Ordinal);
            local = PodName().Replace(local, match => _addresses[match.Groups["number"].Value[0] - '0']);
            Assert.DoesNotContain(":8080", local, StringComparison.Ordinal);
            return local;
        }

        string DirectoryOf(V1VolumeMount mount) =>
            mount.Name == "data"
                ? VolumeOf(pod)
                : PathOf($"secrets/{spec.Volumes.Single(each => each.Name == mount.Name).Secret.SecretName}");
    }

    private async Task<string> ExecAsync(int pod, V1PodSpec spec, IEnumerable<string> command)
    {
        string log = PathOf($"command-{_commands.Count}.log");
        Process process = Process.Start(Prepare(pod, spec, command, log))!;
        _commands.Add(process);
        await Poll.UntilAsync(() => process.HasExited, () => $"The command of {log} hangs.\n{Said}");
        Assert.True(process.ExitCode == 0, $"The command of {log} exited with {process.ExitCode}.\n{Said}");
        return await File.ReadAllTextAsync(log, Bound);
    }

    private string PathOf(string name) => Path.Join(_root, name);

    // Each start has its own log file, so that output of an earlier start is never read.
    private string LogOf(int pod) => PathOf($"{pod}-{_starts[pod]}.log");

    // A pod reports readiness before it prints the line with its cluster ID.
    private async Task<string> ReadClusterAsync(int pod)
    {
        Match line = await Poll.UntilAsync(
            async () => ClusterId().Match(await File.ReadAllTextAsync(LogOf(pod), Bound)),
            found => found.Success || _running[pod]!.HasExited
        );
        Assert.True(line.Success, $"Pod {pod} has ended.\n{Said}");

        return line.Groups["id"].Value;
    }

    [GeneratedRegex("(?<=^| )/(?!bin/)[a-z-]+", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex MountPoint();

    [GeneratedRegex(@"graft-(?<number>\d)\.graft:8080", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex PodName();

    [GeneratedRegex(
        @"^ready .* cluster (?<id>c[0-9a-f]+)\n",
        RegexOptions.ExplicitCapture | RegexOptions.Multiline,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex ClusterId();
}
