using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Graft.NodeProcess;
using Graft.Testing;
using YamlDotNet.RepresentationModel;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Runs the pods of deploy/kubernetes.yaml as local processes, using the manifest's command. Only names and paths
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
        .. Enumerable.Range(0, Count).Select(static _ => PageSession.FindPort().ToString()),
    ];
    private readonly Process?[] _running = new Process?[Count];
    private readonly int[] _starts = new int[Count];
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(5) };
    private readonly string _command;

    internal Pods()
    {
        var manifests = new YamlStream();
        manifests.Load(new StringReader(File.ReadAllText(Path.Join(SourceTree.Root, "deploy", "kubernetes.yaml"))));
        YamlNode container = Assert
            .Single(manifests.Documents, static each => $"{each.RootNode["kind"]}" == "StatefulSet")
            .RootNode["spec"]["template"]["spec"]["containers"][0];
        Assert.Equal(["/bin/sh", "-c"], ((YamlSequenceNode)container["command"]).Select(static word => $"{word}"));
        _command = $"{Assert.Single((YamlSequenceNode)container["args"])}";
        File.WriteAllText(SecretFile, Secret);
        File.WriteAllText(PathOf("graft"), $"#!/bin/sh\nexec {GraftCommand.InShell} \"$@\"\n");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(SecretFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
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

    internal string SecretFile => PathOf("secret");

    internal string AddressOf(int pod) => _addresses[pod];

    internal string VolumeOf(int pod) => PathOf($"data{pod}");

    /// <summary>Starts a pod on its volume without waiting for readiness.</summary>
    internal void Start(int pod)
    {
        string local = _command
            .Replace("\"$HOSTNAME.graft.$NAMESPACE.svc:8080\"", _addresses[pod], StringComparison.Ordinal)
            .Replace("0.0.0.0:8080", _addresses[pod], StringComparison.Ordinal)
            .Replace(" /data ", $" '{VolumeOf(pod)}' ", StringComparison.Ordinal)
            .Replace("/secret/secret", $"'{SecretFile}'", StringComparison.Ordinal);
        local = PodName().Replace(local, match => _addresses[match.Groups["number"].Value[0] - '0']);
        Assert.DoesNotContain(":8080", local, StringComparison.Ordinal);
        _starts[pod]++;
        var start = new ProcessStartInfo("/bin/sh", ["-c", $"exec >'{LogOf(pod)}' 2>&1\n{local}"])
        {
            UseShellExecute = false,
        };
        start.Environment["PATH"] = $"{_root}:{Environment.GetEnvironmentVariable("PATH")}";
        start.Environment["HOSTNAME"] = $"graft-{pod}";
        start.Environment["NAMESPACE"] = "default";
        start.Environment["GRAFT_CONFIG"] = "none";
        _running[pod] = Process.Start(start);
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
        foreach (Process process in _running.OfType<Process>())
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

    [GeneratedRegex(@"graft-(?<number>\d)\.graft:8080", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex PodName();

    [GeneratedRegex(
        @"^ready .* cluster (?<id>c[0-9a-f]+)\n",
        RegexOptions.ExplicitCapture | RegexOptions.Multiline,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex ClusterId();
}
