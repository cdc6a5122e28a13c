using System.Text;

namespace Graft.Run.Tests;

public sealed class Http10CloseStreamTests
{
    [Theory]
    [InlineData("HTTP/1.0 200 OK\r\nA: b\r\n\r\nx\n", "HTTP/1.0 200 OK\r\nConnection: close\r\nA: b\r\n\r\nx\n")]
    [InlineData("HTTP/1.0 404\n\n", "HTTP/1.0 404\nConnection: close\r\n\n")]
    [InlineData("HTTP/1.1 200 OK\r\n\r\nHTTP/1.0 200 OK\r\n", null)]
    [InlineData("HTTP/1.0 101 Switching Protocols\r\n\r\n", null)]
    [InlineData("HTTP/1.0 200", null)]
    public async Task Only_a_final_HTTP_1_0_response_gets_the_header(string response, string? changed)
    {
        foreach (int size in (int[])[1, 7, 4096])
        {
            await using var stream = new Http10CloseStream(new MemoryStream(Encoding.ASCII.GetBytes(response)));
            var text = new StringBuilder();
            byte[] buffer = new byte[size];

            while (await stream.ReadAsync(buffer, TestContext.Current.CancellationToken) is var count and > 0)
            {
                text.Append(Encoding.ASCII.GetString(buffer, 0, count));
            }

            Assert.Equal(changed ?? response, text.ToString());
        }
    }
}
