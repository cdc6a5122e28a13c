using System.Buffers.Binary;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Checks the supervisor, which is of another release if the executable was replaced under the node.</summary>
internal static class SupervisorVersion
{
    /// <summary>Returns null, or why the node can't work with this supervisor.</summary>
    internal static string? FindProblem(MessageHeader hello, ReadOnlySpan<byte> body, bool hasDirectories) =>
        BinaryPrimitives.ReadInt32LittleEndian(body) is not MessageHeader.Protocol and int version
            ? $"The supervisor uses protocol version {version}, but this node requires version "
                + $"{MessageHeader.Protocol}."
        // Supervisors from before release 0.6.0 may lack the flag, and aren't supported with directories.
        : hasDirectories && hello.Flags != MessageHeader.Yes
            ? "The application can't start with --files, because the installed graft executable is older than this "
                + "running node. Install the node's release again. Restart the node only if you are rolling back an "
                + "upgrade that isn't finalized."
        : null;
}
