using System.Buffers.Binary;
using Graft.Supervisor;

namespace Graft.Programs;

/// <summary>Checks the supervisor, which is of another release if the executable was replaced under the node.</summary>
internal static class SupervisorVersion
{
    internal const int Protocol = 2;

    /// <exception cref="IOException">The node can't work with this supervisor.</exception>
    internal static void Check(MessageHeader hello, ReadOnlySpan<byte> body, bool hasDirectories)
    {
        if (BinaryPrimitives.ReadInt32LittleEndian(body) is not Protocol and int version)
        {
            throw new IOException(
                $"The supervisor uses protocol version {version}, but this node requires version {Protocol}."
            );
        }

        // Without the targets and failures of renames, the node can't tell whose deletions to undo.
        if (hasDirectories && hello.Flags != MessageHeader.Yes)
        {
            throw new IOException(
                "Can't start the application with --files, because the installed graft executable is older than this "
                    + "running node. Restart the node to complete the rollback."
            );
        }
    }
}
