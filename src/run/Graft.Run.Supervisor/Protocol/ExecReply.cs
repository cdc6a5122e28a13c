using System.Buffers.Binary;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>The response that <c>graft exec</c> receives from the node or the supervisor.</summary>
/// <param name="Kind">The outcome.</param>
/// <param name="ExitCode">
/// The command's exit code. If the command failed to start, the code that a shell would return.
/// </param>
/// <param name="Text">The error message, or the machine that runs the application.</param>
internal readonly record struct ExecReply(ExecOutcome Kind, int ExitCode, string Text)
{
    private const int HeadBytes = 5;

    internal byte[] Encode()
    {
        byte[] bytes = new byte[HeadBytes + Encoding.UTF8.GetByteCount(Text)];
        bytes[0] = (byte)Kind;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1), ExitCode);
        Encoding.UTF8.GetBytes(Text, bytes.AsSpan(HeadBytes));
        return bytes;
    }

    /// <param name="bytes">All bytes received before the connection closed.</param>
    /// <exception cref="IOException">The connection closed without a response.</exception>
    internal static ExecReply Decode(ReadOnlySpan<byte> bytes) =>
        bytes.Length < HeadBytes
            ? throw new IOException("The application was stopped, which also stopped this command.")
            : new ExecReply(
                (ExecOutcome)bytes[0],
                BinaryPrimitives.ReadInt32LittleEndian(bytes[1..]),
                Encoding.UTF8.GetString(bytes[HeadBytes..])
            );
}
