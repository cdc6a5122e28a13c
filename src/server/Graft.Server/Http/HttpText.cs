using System.Buffers;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Writes response bodies.</summary>
internal static class HttpText
{
    /// <summary>Writes a message with a trailing newline, as rqlite does. The status must already be set.</summary>
    internal static Task WriteAsync(HttpContext context, string text, string type = "text/plain; charset=utf-8") =>
        WriteAsync(context, type, Encoding.UTF8.GetBytes(text.EndsWith('\n') ? text : $"{text}\n"));

    /// <summary>
    /// Writes JSON, buffered in full so that Content-Length is set and an error can't leave a partial response.
    /// </summary>
    internal static async Task WriteJsonAsync(HttpContext context, Action<IBufferWriter<byte>> write)
    {
        using var body = new PooledBufferWriter();
        write(body);
        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.ContentLength = body.WrittenCount;
        await body.SendAsync(context.Response.BodyWriter, context.RequestAborted);
    }

    private static async Task WriteAsync(HttpContext context, string type, ReadOnlyMemory<byte> body)
    {
        context.Response.ContentType = type;
        context.Response.ContentLength = body.Length;
        await context.Response.BodyWriter.WriteAsync(body, context.RequestAborted);
    }
}
