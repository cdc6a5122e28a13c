using System.Buffers.Binary;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>Stores the node's rows and the applied index in <c>_graft_row</c>, in the batch's transaction.</summary>
internal static class NodeRowTable
{
    internal const string AppliedSql = "SELECT value FROM _graft_row WHERE key=x'00'";

    // The applied index is stored with the node's own rows, one of which changes in every commit anyway. A separate
    // table would add a page write to each commit.
    private static readonly byte[] AppliedKey = [0];

    internal static void Write(WriterSession session, StateCommit commit)
    {
        if (commit.ReplacesRows)
        {
            session.DeleteRows();
        }

        foreach (StateRow row in commit.Rows)
        {
            session.SetRow(row.Key.Span, row.Value);
        }

        byte[] applied = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(applied, commit.Applied.Index.Value);
        session.SetRow(AppliedKey, applied);
    }

    internal static LogIndex ReadApplied(SqliteConnection connection)
    {
        using SqliteStatement read = connection.Prepare(AppliedSql);
        return read.StepOrThrow()
            ? new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(read.Bytes(0)))
            : LogIndex.Zero;
    }

    internal static List<StateRow> Read(SqliteConnection connection)
    {
        var rows = new List<StateRow>();
        using SqliteStatement read = connection.Prepare(
            "SELECT key, value FROM _graft_row WHERE key<>x'00' ORDER BY key"
        );
        while (read.StepOrThrow())
        {
            rows.Add(new StateRow(read.Bytes(0).ToArray(), (ReadOnlyMemory<byte>)read.Bytes(1).ToArray()));
        }

        return rows;
    }
}
