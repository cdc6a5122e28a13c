using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Graft.Server.Tests;

/// <summary>Tests raw HTTP requests that no client library would send.</summary>
public sealed class RawRequestTests
{
    private static CancellationToken Over => TestContext.Current.CancellationToken;

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("FFFFFFFFFFFFFFFF")]
    [InlineData("FFFFFFFFF")]
    [InlineData("80000000")]
    [InlineData("-1")]
    [InlineData("zz")]
    [InlineData("")]
    public async Task An_invalid_chunk_size_is_a_bad_request(string size)
    {
        await using TestServer server = await TestServer.StartAsync();

        foreach (string path in (string[])["/db/execute", "/db/load", "/boot", "/api/v1/members"])
        {
            string answer = await AskAsync(
                server,
                $"POST {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: "
                    + $"chunked\r\n\r\n{size}\r\n"
            );

            Assert.Matches("^HTTP/1.1 400 Bad Request\r\n(.+\r\n)+\r\n.*chunk.*\n$", answer);
        }

        Assert.Equal("200 ok", await server.Client.GetAsync("/livez"));
    }

    [Fact]
    public async Task A_compressed_body_is_rejected_with_415()
    {
        await using TestServer server = await TestServer.StartAsync();

        string answer = await AskAsync(
            server,
            "POST /db/execute HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Encoding: "
                + "gzip\r\nContent-Length: 4\r\n\r\n\u001f\u008b\u0008\u0000"
        );

        Assert.StartsWith("HTTP/1.1 415 ", answer, StringComparison.Ordinal);
        Assert.Contains("compressed request bodies (gzip) are not supported", answer, StringComparison.Ordinal);
    }

    // pyrqlite does not read the body of an error response, and on the same connection would send its next write twice.
    [Theory]
    [InlineData("[1]", "400 Bad Request", true)]
    [InlineData("[\"INSERT a\"]", "200 OK", false)]
    public async Task A_rejected_write_closes_the_connection(string body, string status, bool ends)
    {
        await using TestServer server = await TestServer.StartAsync();

        string answer = await AskAsync(
            server,
            $"POST /db/execute HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n\r\n{body}",
            end: "]}"
        );

        Assert.StartsWith($"HTTP/1.1 {status}\r\n", answer, StringComparison.Ordinal);
        Assert.Equal(ends, answer.Contains("\r\nConnection: close\r\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Oversized_SQL_is_rejected_before_it_is_uploaded()
    {
        await using TestServer server = await TestServer.StartAsync();

        string answer = await AskAsync(
            server,
            "POST /db/load HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: "
                + "300000000\r\n\r\nCREATE TABLE t(a); INSERT INTO t VALUES (1);",
            end: "graft restore, which converts and loads the script\n"
        );

        Assert.Matches(
            "^HTTP/1.1 413 (.+\r\n)+\r\nthe SQL script is 300000000 bytes.*graft restore, which converts and "
                + "loads the script\n$",
            answer
        );
    }

    // HTTP/1.0 health checks may omit the Host header. Browsers always send it, so DNS rebinding is still detected.
    [Theory]
    [InlineData("", 200)]
    [InlineData("Host: \r\n", 200)]
    [InlineData("Host: 127.0.0.1\r\n", 200)]
    [InlineData("Host: evil.example\r\n", 421)]
    [InlineData("Origin: http://evil.example\r\n", 403)]
    public async Task A_missing_Host_is_allowed_but_a_foreign_one_is_not(string headers, int status)
    {
        await using TestServer server = await TestServer.StartAsync();

        string answer = await AskAsync(server, $"GET /livez HTTP/1.0\r\n{headers}\r\n");

        Assert.StartsWith($"HTTP/1.1 {status} ", answer, StringComparison.Ordinal);
    }

    // Reads until the connection closes or the response ends with `end`. The server takes seconds to close if part of
    // the request body is outstanding.
    private static async Task<string> AskAsync(TestServer server, string request, string end = "\0")
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Server.Address.Port, Over);
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync(Encoding.Latin1.GetBytes(request), Over);
        var answer = new StringBuilder();
        byte[] buffer = new byte[4096];
        try
        {
            while (
                !answer.ToString().EndsWith(end, StringComparison.Ordinal)
                && await stream.ReadAsync(buffer, Over) is > 0 and int count
            )
            {
                answer.Append(Encoding.Latin1.GetString(buffer, 0, count));
            }
        }
        catch (IOException)
        {
            // The server may reset the connection instead of reading the rest of a rejected body.
        }

        return answer.ToString();
    }
}
