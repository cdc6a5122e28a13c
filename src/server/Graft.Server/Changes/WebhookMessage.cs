using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// One request to a webhook's receiver. Every attempt has the same ID and body, also on another leader.
/// </summary>
/// <param name="Id">The <c>webhook-id</c> header.</param>
/// <param name="Position">The transaction's position.</param>
/// <param name="Body">The JSON body.</param>
internal sealed record WebhookMessage(string Id, long Position, ReadOnlyMemory<byte> Body)
{
    /// <summary>The limit that would split this message; null if it has one change, or is already small.</summary>
    internal WebhookPartLimit? SmallerLimit { get; init; }

    /// <summary>The table of the message's only change; null if the message has several changes.</summary>
    internal string? SingleChangeTable { get; init; }

    /// <summary>
    /// Returns the symmetric signature of Standard Webhooks 1.0.0: HMAC-SHA256 over the ID, the attempt's timestamp and
    /// the body, joined by periods (https://github.com/standard-webhooks/standard-webhooks, "Signature scheme").
    /// </summary>
    /// <param name="secret">The key in Base64.</param>
    /// <param name="timestamp">The attempt's time, in seconds since the Unix epoch.</param>
    internal string Sign(string secret, long timestamp)
    {
        using var hmac = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, Convert.FromBase64String(secret));
        hmac.AppendData(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Id}.{timestamp}.")));
        hmac.AppendData(Body.Span);
        return $"v1,{Convert.ToBase64String(hmac.GetHashAndReset())}";
    }
}
