using System.Text;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Implements rqlite's <c>/db/sql</c>, which shows how statements are rewritten before replication. Graft doesn't
/// rewrite statements, so this endpoint echoes them unchanged.
/// </summary>
internal static class RewriteApi
{
    // Stream the response in chunks, because it is several times the size of the request.
    private const int CharactersAtOnce = 32 * 1024;
    private const int SentAtOnce = 64 * 1024;

    internal static async Task RespondAsync(RequestContext exchange)
    {
        IReadOnlyList<SqlStatement> statements = await DataApi.ReadQueryAsync(exchange);
        HttpResponse response = exchange.Response;
        response.ContentType = "application/json; charset=utf-8";
        using var output = new PooledBufferWriter();
        var json = new GoJson(output, exchange.Parameters.Has("pretty"));
        long sent = 0;
        json.BeginObject();
        json.Name("results");
        json.BeginArray();
        foreach (SqlStatement statement in statements)
        {
            json.BeginObject();
            json.Name("original");
            await WriteAsync(statement.Sql);
            json.Name("rewritten");
            await WriteAsync(statement.Sql);
            json.EndObject();
        }

        json.EndArray();
        json.EndObject();
        if (!response.HasStarted)
        {
            response.ContentLength = output.WrittenCount;
        }

        await output.SendAsync(response.BodyWriter, exchange.Aborted);

        async Task WriteAsync(string text)
        {
            json.BeginText();
            for (int at = 0; at < text.Length; )
            {
                int count = Math.Min(CharactersAtOnce, text.Length - at);
                count -= count > 1 && char.IsHighSurrogate(text[at + count - 1]) ? 1 : 0;
                json.AddText(Encoding.UTF8.GetBytes(text, at, count));
                at += count;
                if (output.WrittenCount - sent >= SentAtOnce)
                {
                    await output.SendAsync(response.BodyWriter, exchange.Aborted);
                    sent = output.WrittenCount;
                }
            }

            json.EndText();
        }
    }
}
