using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Graft;
using Graft.Consensus;

namespace Shards;

internal sealed class ShardedStore(HostedNode host)
{
    // The list determines where each key is stored, so it must not change once the store contains data.
    public static readonly GroupId[] Groups = [new(100), new(101), new(102), new(103)];

    public static GroupId GroupOf(string key)
    {
        uint hash = BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key)));
        return Groups[hash % Groups.Length];
    }

    public async Task<string?> GetAsync(string key, CancellationToken cancellationToken)
    {
        GraftGroup group = await FindGroupAsync(key, cancellationToken);
        QueryResult result = await group.QueryAsync(Encoding.UTF8.GetBytes(key), cancellation: cancellationToken);
        return JsonSerializer.Deserialize<string>(result.Answer.Span);
    }

    // Returns the previous value. A null value deletes the key.
    public async Task<string?> SetAsync(string key, string? value, CancellationToken cancellationToken)
    {
        GraftGroup group = await FindGroupAsync(key, cancellationToken);
        byte[] command = value is null ? Shard.Delete(key) : Shard.Put(key, value);
        WriteResult result = await group.WriteAsync(command, cancellation: cancellationToken);
        return JsonSerializer.Deserialize<string>(result.Answer.Span);
    }

    private async Task<GraftGroup> FindGroupAsync(string key, CancellationToken cancellationToken)
    {
        if (key.Contains('\0', StringComparison.Ordinal))
        {
            throw new ArgumentException("A key must not contain a zero character.", nameof(key));
        }

        GraftNode node = await host.UntilUpAsync(cancellationToken);
        return node.Group(GroupOf(key));
    }
}
