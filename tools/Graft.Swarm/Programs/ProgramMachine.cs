using System.Text;
using Graft.Consensus;
using Graft.Run.Files;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>
/// Wraps the page log's state machine. A query with a database name returns the file that an application would receive.
/// </summary>
internal sealed class ProgramMachine(PageStateMachine machine) : IDiskStateMachine, IDigest, IAsyncDisposable
{
    private const int HeadBytes = sizeof(ulong) + 1;

    public LogIndex Durable => machine.Durable;

    bool IDiskStateMachine.IsUnreadOnFollowers => ((IDiskStateMachine)machine).IsUnreadOnFollowers;

    internal bool IsGivenUp => machine.IsDiscarded;

    void IDiskStateMachine.ReportTo(Action<string> notice, Action<Exception> halt) =>
        ((IDiskStateMachine)machine).ReportTo(notice, halt);

    public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context) => machine.OpenAsync(context);

    public ValueTask ApplyAsync(CommandBatch batch) => machine.ApplyAsync(batch);

    public ValueTask CommitAsync(StateCommit commit) => machine.CommitAsync(commit);

    public bool TryLeaveOpen() => machine.TryLeaveOpen();

    public bool StandsAlone(ReadOnlyMemory<byte> command) => machine.StandsAlone(command);

    public ValueTask CheckpointAsync() => machine.CheckpointAsync();

    public bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        ((IDiskStateMachine)machine).HasRoomFor(command, isDiskFull);

    public ValueTask<IStateImage> CaptureAsync() => machine.CaptureAsync();

    public ValueTask RestoreAsync(Stream image) => machine.RestoreAsync(image);

    public ValueTask<IStateDigest?> BeginDigestAsync() => machine.BeginDigestAsync();

    public ValueTask DisposeAsync() => machine.DisposeAsync();

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        const string Name = "program.db";
        using PageSource source = machine.OpenSource();
        var disk = new MemoryDisk();
        byte[] file = [];
        if (source.MakeFile(Encoding.UTF8.GetString(query.Span), disk, Name, cancellation))
        {
            using IDiskFile made = disk.Open(Name, DiskAccess.Read);
            file = new byte[made.Length];
            made.ReadAll(file, 0);
        }

        return ValueTask.FromResult<ReadOnlyMemory<byte>>(
            (byte[])[.. BitConverter.GetBytes(source.Run), source.HasRunEnded ? (byte)1 : (byte)0, .. file]
        );
    }

    /// <summary>
    /// Decodes a query result: the last run, whether it has ended, and the file (empty if there is none).
    /// </summary>
    internal static (ulong Run, bool HasEnded, byte[] File) Read(ReadOnlyMemory<byte> answer) =>
        (BitConverter.ToUInt64(answer.Span), answer.Span[sizeof(ulong)] == 1, answer[HeadBytes..].ToArray());
}
