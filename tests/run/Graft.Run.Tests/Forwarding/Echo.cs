using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Graft.Run.Tests;

/// <summary>A WebSocket application that replies to each message with its subprotocol and the message.</summary>
internal static class Echo
{
    private const string Protocol = "chat";

    internal static async Task ServeAsync(HttpContext context)
    {
        using WebSocket socket = await context.WebSockets.AcceptWebSocketAsync(Protocol);
        byte[] buffer = new byte[1024];
        while (await socket.ReceiveAsync(buffer, context.RequestAborted) is { CloseStatus: null } message)
        {
            string text = $"{socket.SubProtocol}: {Encoding.UTF8.GetString(buffer, 0, message.Count)}";
            await socket.SendAsync(
                Encoding.UTF8.GetBytes(text),
                WebSocketMessageType.Text,
                endOfMessage: true,
                context.RequestAborted
            );
        }

        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, context.RequestAborted);
    }

    internal static async Task<string> AskAsync(string address, string message)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol(Protocol);
        await socket.ConnectAsync(new UriBuilder(address) { Scheme = "ws" }.Uri, cancellation);
        byte[] buffer = new byte[1024];
        await socket.SendAsync(
            Encoding.UTF8.GetBytes(message),
            WebSocketMessageType.Text,
            endOfMessage: true,
            cancellation
        );
        WebSocketReceiveResult answer = await socket.ReceiveAsync(buffer, cancellation);
        await socket.CloseAsync(WebSocketCloseStatus.NormalClosure, null, cancellation);
        return Encoding.UTF8.GetString(buffer, 0, answer.Count);
    }
}
