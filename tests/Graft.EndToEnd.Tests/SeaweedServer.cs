using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Runs all SeaweedFS components in one process, on free ports of 127.0.0.1.</summary>
internal static class SeaweedServer
{
    /// <summary>
    /// Starts the server with an empty bucket. After stopping it, the caller must delete the socket files that it
    /// leaves behind.
    /// </summary>
    /// <param name="programs">The folder that contains the executable.</param>
    /// <param name="directory">An empty data directory.</param>
    /// <param name="bucket">The bucket name.</param>
    /// <param name="key">The only access key ID, which is also the secret.</param>
    /// <param name="cancellation">Canceled when the test times out.</param>
    internal static async Task<(Process Process, string Address, string[] Sockets)> StartAsync(
        string programs,
        string directory,
        string bucket,
        string key,
        CancellationToken cancellation
    )
    {
        await File.WriteAllTextAsync(
            Path.Join(directory, "s3.json"),
            $$"""
            {"identities": [{
              "name": "graft",
              "credentials": [{"accessKey": "{{key}}", "secretKey": "{{key}}"}],
              "actions": ["Read", "Write", "List"]
            }]}
            """,
            cancellation
        );
        Directory.CreateDirectory(Path.Join(directory, "data"));
        while (true)
        {
            int[] ports = FindPorts(8);
            var said = new StringBuilder();
            Process process = Start(programs, directory, ports, said);
            try
            {
                if (await IsReadyAsync(process, ports[4], ports[6], bucket, cancellation))
                {
                    return (process, $"127.0.0.1:{ports[6]}", SocketsOf(ports));
                }

                await process.WaitForExitAsync(cancellation);
                if (!said.ToString().Contains("address already in use", StringComparison.Ordinal))
                {
                    throw new InvalidOperationException($"SeaweedFS has ended before it was ready. {said}");
                }
            }
            catch
            {
                process.Kill(entireProcessTree: true);
                process.Dispose();
                throw;
            }

            // Another process took one of the ports, so retry.
            process.Dispose();
        }
    }

    // SeaweedFS does not accept port 0.
    private static int[] FindPorts(int count)
    {
        TcpListener[] listeners =
        [
            .. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)),
        ];
        try
        {
            Array.ForEach(listeners, static listener => listener.Start());
            return [.. listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        }
        finally
        {
            Array.ForEach(listeners, static listener => listener.Dispose());
        }
    }

    private static Process Start(string programs, string directory, int[] ports, StringBuilder said)
    {
        string[] arguments =
        [
            "-logtostderr=true",
            "server",
            "-dir=data",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
            "-master.telemetry=false",
            "-master.volumeSizeLimitMB=64",
            "-volume.max=0",
            "-volume.preStopSeconds=0",
            $"-master.port={ports[0]}",
            $"-master.port.grpc={ports[1]}",
            $"-volume.port={ports[2]}",
            $"-volume.port.grpc={ports[3]}",
            "-filer",
            $"-filer.port={ports[4]}",
            $"-filer.port.grpc={ports[5]}",
            "-filer.localSocket=filer.sock",
            "-s3",
            $"-s3.port={ports[6]}",
            $"-s3.port.grpc={ports[7]}",
            "-s3.localSocket=s3.sock",
            "-s3.port.iceberg=0",
            "-s3.config=s3.json",
        ];

        var start = new ProcessStartInfo(Path.Join(programs, "weed"), arguments)
        {
            WorkingDirectory = directory,
            RedirectStandardError = true,
            UseShellExecute = false,
        };

        // Keep it from reading settings from the environment and the home directory.
        start.Environment.Clear();
        start.Environment["HOME"] = directory;
        Process process = Process.Start(start)!;
        process.ErrorDataReceived += (_, line) =>
        {
            lock (said)
            {
                said.AppendLine(line.Data);
            }
        };
        process.BeginErrorReadLine();
        return process;
    }

    // These paths are not configurable.
    private static string[] SocketsOf(int[] ports) =>
        [
            $"/tmp/seaweedfs-master-grpc-{ports[1]}.sock",
            $"/tmp/seaweedfs-volume-grpc-{ports[3]}.sock",
            $"/tmp/seaweedfs-filer-grpc-{ports[5]}.sock",
            $"/tmp/seaweedfs-s3-grpc-{ports[7]}.sock",
        ];

    // Returns false if the process has exited.
    private static async Task<bool> IsReadyAsync(
        Process process,
        int files,
        int s3,
        string bucket,
        CancellationToken cancellation
    )
    {
        string filer = $"http://127.0.0.1:{files}";
        using var http = new HttpClient();
        return await Poll.UntilAsync(TryCreateBucketAsync, isCreated => isCreated || process.HasExited);

        async Task<bool> TryCreateBucketAsync()
        {
            try
            {
                // Any S3 response, even a rejection, shows that it listens. The filer accepts a file once storage is
                // available.
                using HttpResponseMessage any = await http.GetAsync(new Uri($"http://127.0.0.1:{s3}"), cancellation);
                using var content = new StringContent("ready");
                using HttpResponseMessage stored = await http.PutAsync(
                    new Uri($"{filer}/ready"),
                    content,
                    cancellation
                );
                if (stored.IsSuccessStatusCode)
                {
                    // Each folder under /buckets is a bucket.
                    using HttpResponseMessage made = await http.PostAsync(
                        new Uri($"{filer}/buckets/{bucket}/"),
                        content: null,
                        cancellation
                    );
                    return made.IsSuccessStatusCode
                        ? true
                        : throw new InvalidOperationException($"SeaweedFS makes no bucket: {made.StatusCode}.");
                }
            }
            catch (HttpRequestException)
            {
                // Not listening yet.
            }

            return false;
        }
    }
}
