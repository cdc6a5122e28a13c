using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Graft.Cli.Tests;

/// <summary>
/// Tests what a command sends to a node without TLS. On Linux, 0.0.0.0 reaches this machine but is not treated as
/// loopback.
/// </summary>
public sealed class PlainLoginTests : IDisposable
{
    private const string Password = "correct horse";

    private static readonly string Sent = Convert.ToBase64String(Encoding.UTF8.GetBytes($"ada:{Password}"));

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly StringBuilder _heard = new();

    public PlainLoginTests() => _listener.Start();

    private string Port => $"{((IPEndPoint)_listener.LocalEndpoint).Port}";

    public void Dispose() => _listener.Dispose();

    [Theory]
    [InlineData("401 Unauthorized", (int)FailureCode.Auth)]
    [InlineData("400 Bad Request", (int)FailureCode.Error)]
    public async Task A_server_that_sends_no_challenge_never_gets_the_password(string status, int code)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "0.0.0.0 leads nowhere here.");
        _ = ServeAsync(status, "");

        await RunAsync(code);

        Assert.Contains("/challenge", _heard.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("Authorization", _heard.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_node_that_takes_a_proof_never_gets_the_password()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "0.0.0.0 leads nowhere here.");
        string nonce = Convert.ToBase64String(new byte[32]);
        _ = ServeAsync("200 OK", $$"""{"required":true,"nonce":"{{nonce}}","salt":"AAAA","iterations":100000}""");

        await RunAsync(0);

        Assert.Contains("Authorization: Graft ", _heard.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain(Sent, _heard.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_is_starting_gets_no_request_without_the_login()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "0.0.0.0 leads nowhere here.");
        _ = ServeAsync("503 Service Unavailable", "this node is starting");

        TestTerminal graft = await RunAsync((int)FailureCode.NoQuorum);

        Assert.Contains("this node is starting", graft.Talk, StringComparison.Ordinal);
        Assert.DoesNotContain("/login/link", _heard.ToString(), StringComparison.Ordinal);
    }

    private async Task<TestTerminal> RunAsync(int code)
    {
        var graft = new TestTerminal { Variables = { ["GRAFT_PASSWORD"] = Password } };
        return await graft.ExpectAsync(code, "dashboard", "-c", $"0.0.0.0:{Port}", "--user", "ada");
    }

    // A fake node that handles only the requests that the command sends.
    private async Task ServeAsync(string status, string challenge)
    {
        while (true)
        {
            using TcpClient client = await _listener.AcceptTcpClientAsync(TestContext.Current.CancellationToken);
            using NetworkStream stream = client.GetStream();
            byte[] bytes = new byte[10_000];
            string request = "";
            while (!request.Contains("\r\n\r\n", StringComparison.Ordinal))
            {
                int count = await stream.ReadAsync(bytes, TestContext.Current.CancellationToken);
                request += Encoding.ASCII.GetString(bytes, 0, count);
                if (count == 0)
                {
                    break;
                }
            }

            _heard.Append(request);
            bool isChallenge = request.Contains("/challenge", StringComparison.Ordinal);
            string body = isChallenge ? challenge : """{"link":"x"}""";
            string head = $"HTTP/1.1 {(isChallenge ? status : "200 OK")}\r\nContent-Length: {body.Length}\r\n";
            await stream.WriteAsync(
                Encoding.ASCII.GetBytes($"{head}Connection: close\r\n\r\n{body}"),
                TestContext.Current.CancellationToken
            );
        }
    }
}
