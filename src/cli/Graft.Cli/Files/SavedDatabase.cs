using System.Text;
using System.Text.Json;
using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>An entry of an encrypted backup's manifest: the origin of one database, and its accounts.</summary>
/// <param name="Name">The database's name, or empty if it was selected by ID.</param>
/// <param name="Cluster">The cluster that was backed up.</param>
/// <param name="Group">The database's ID in that cluster.</param>
internal sealed record SavedDatabase(string Name, ClusterId Cluster, GroupId Group)
{
    /// <summary>The users and tokens, with their verifiers; null if the backup doesn't include them.</summary>
    internal AccountList? Accounts { get; init; }

    /// <summary>Encodes a manifest (docs/internals/encrypted-backups.md).</summary>
    internal static byte[] Encode(IEnumerable<SavedDatabase> manifest) =>
        Encoding.UTF8.GetBytes(
            JsonText.Of(json =>
            {
                json.WriteStartObject();
                json.WriteStartArray("databases");
                foreach (SavedDatabase database in manifest)
                {
                    json.WriteStartObject();
                    json.WriteString("name", database.Name);
                    json.WriteNumber("cluster", database.Cluster.Value);
                    json.WriteNumber("id", database.Group.Value);
                    if (database.Accounts is { } accounts)
                    {
                        json.WriteString("accounts", new ClusterMetadata(accounts).Encode());
                    }

                    json.WriteEndObject();
                }

                json.WriteEndArray();
                json.WriteEndObject();
            })
        );

    /// <summary>Parses an authenticated manifest, and ignores unknown fields.</summary>
    internal static SavedDatabase[] Decode(ReadOnlyMemory<byte> manifest)
    {
        using var document = JsonDocument.Parse(manifest);
        return
        [
            .. document
                .RootElement.GetProperty("databases")
                .EnumerateArray()
                .Select(static each => new SavedDatabase(
                    each.GetProperty("name").GetString()!,
                    new ClusterId(each.GetProperty("cluster").GetUInt64()),
                    new GroupId(each.GetProperty("id").GetUInt64())
                )
                {
                    Accounts = ReadAccounts(each),
                }),
        ];
    }

    /// <summary>Parses the field <c>accounts</c> of a manifest's entry or of a node's response.</summary>
    internal static AccountList? ReadAccounts(JsonElement parent) =>
        parent.TryGetProperty("accounts", out JsonElement accounts)
            ? ClusterMetadata.Decode(Encoding.UTF8.GetBytes(accounts.GetString()!)).Accounts
            : null;

    /// <summary>Returns a warning if the target of a restore isn't this database; otherwise null.</summary>
    /// <remarks>Within a cluster the ID decides, because a name can be reused. A new cluster has new IDs.</remarks>
    internal string? FindMismatch(string name, ClusterId cluster, GroupId group)
    {
        bool hasName = GroupNames.Comparer.Equals(Name, name);
        string source =
            Name.Length == 0 ? $"the database with ID {Group.Value}"
            : hasName ? $"an earlier database named '{Name}'"
            : $"the database '{Name}'";
        return (cluster == Cluster ? group == Group : hasName)
            ? null
            : $"the backup is of {source}, and the target may have another owner; --as restores it under a new name";
    }
}
