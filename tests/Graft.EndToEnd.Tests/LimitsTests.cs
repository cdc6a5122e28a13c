using System.Net;
using System.Net.Sockets;
using System.Text;
using Graft.NodeProcess;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>A node with a capped heap stays within its resource limits (docs/reference/limits.md).</summary>
[Trait("Tier", "All")]
public sealed class LimitsTests
{
    /// <summary>Regression test: 200 responses of 6 MB each used 5 GB of memory that was never released.</summary>
    [Fact]
    public Task Large_responses_are_queued_and_fit_in_a_small_heap() =>
        PlayAsync("0x20000000", async (_, http, cancellation) =>
        {
            int[] lengths = await Task.WhenAll(
                Enumerable
                    .Range(0, 16)
                    .Select(async _ =>
                    {
                        var query = new Uri("/db/query?q=SELECT+hex(zeroblob(8000000))&timeout=60s", UriKind.Relative);
                        using HttpResponseMessage answer = await http.GetAsync(
                            query,
                            HttpCompletionOption.ResponseHeadersRead,
                            cancellation
                        );
                        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
                        await using Stream body = await answer.Content.ReadAsStreamAsync(cancellation);
                        byte[] buffer = new byte[1 << 16];
                        int length = 0;
                        int count;
                        while ((count = await body.ReadAsync(buffer, cancellation)) > 0)
                        {
                            length += count;
                        }

                        return length;
                    })
            );

            Assert.All(lengths, static length => Assert.InRange(length, 16_000_000, 16_001_000));
        });

    /// <summary>Every row repeats the long column name, so a result of 180 KB becomes a response of 2 GB.</summary>
    [Fact]
    public Task A_response_that_exceeds_the_heap_fails_alone() =>
        PlayAsync("0x10000000", static async (_, http, cancellation) =>
        {
            using var sql = new StringContent(
                "WITH s(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM s WHERE i<20000) "
                    + $"SELECT i AS {new string('x', 100_000)} FROM s"
            );
            var query = new Uri("/db/query?associative&timeout=10m&db_timeout=10m", UriKind.Relative);

            using HttpResponseMessage answer = await http.PostAsync(query, sql, cancellation);

            string body = await answer.Content.ReadAsStringAsync(cancellation);
            Assert.Contains("the query needs more memory", body, StringComparison.Ordinal);
            Assert.Equal("ok\n", await http.GetStringAsync(new Uri("/livez", UriKind.Relative), cancellation));
        });

    /// <summary>Request headers need no authentication, and each request may send half a megabyte of them.</summary>
    [Fact]
    public Task Unfinished_request_headers_fit_in_a_small_heap() =>
        PlayAsync("0x10000000", async (_, http, cancellation) =>
        {
            byte[] begun = Encoding.ASCII.GetBytes($"GET /db/query?q={new string('x', 500_000)}");
            List<Socket> open = [];
            try
            {
                for (int i = 0; i < 1000; i++)
                {
                    var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                    open.Add(socket);
                    await socket.ConnectAsync(http.BaseAddress!.Host, http.BaseAddress.Port, cancellation);
                    try
                    {
                        await socket.SendAsync(begun, cancellation);
                    }
                    catch (SocketException)
                    {
                        // The header memory budget is exhausted.
                    }
                }

                Assert.Equal("ok\n", await http.GetStringAsync(new Uri("/livez", UriKind.Relative), cancellation));
            }
            finally
            {
                open.ForEach(static socket => socket.Dispose());
            }
        });

    /// <summary>
    /// The write fails and the node logs the reason. By default, SIGXFSZ would terminate the process silently.
    /// </summary>
    [Fact]
    public Task The_file_size_limit_signal_does_not_terminate_the_process() =>
        PlayAsync("0x10000000", static async (node, http, cancellation) =>
        {
            node.Send(ProcessSignal.FileSize);

            Assert.Equal("ok\n", await http.GetStringAsync(new Uri("/livez", UriKind.Relative), cancellation));
            await node.StopAsync(cancellation);
            Assert.Contains("ulimit -f", node.Said, StringComparison.Ordinal);
        });

    private static async Task PlayAsync(
        string heapBytesMax,
        Func<ExampleProcess, HttpClient, CancellationToken, Task> play
    )
    {
        using CancellationTokenSource bound = HangLimit.Start();
        DirectoryInfo data = Directory.CreateTempSubdirectory("graft-limits-");
        try
        {
            await using ExampleProcess node = ExampleProcess.Start(
                GraftCommand.Project,
                ["start", "127.0.0.1:0", "--data", Path.Join(data.FullName, "n1"), "--tied", "--json", "--bootstrap"],
                ("DOTNET_GCHeapHardLimit", heapBytesMax)
            );
            string address = (await node.ReadAsync("\"address\":\"", bound.Token)).Split('"')[0];
            using var http = new HttpClient
            {
                BaseAddress = new Uri($"http://{address}"),
                Timeout = HangLimit.Duration,
            };
            await play(node, http, bound.Token);
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }
}
