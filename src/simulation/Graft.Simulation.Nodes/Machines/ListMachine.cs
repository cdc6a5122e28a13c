using System.Globalization;
using System.Text;

namespace Graft.Simulation.Nodes;

/// <summary>A state machine whose state is the list of applied commands, so that any error is visible.</summary>
/// <param name="history">Notified of each command.</param>
/// <param name="node">The name of the owning node.</param>
/// <param name="pause">Delays an operation, to simulate a slow state machine.</param>
/// <param name="write">Delays writing a snapshot, to simulate a large state.</param>
internal class ListMachine(CommandHistory history, string node, Func<Task> pause, Func<Task> write)
    : IStateMachine,
        IDigest,
        IVersionedStateMachine
{
    private readonly List<string> _applied = [];

    public int SupportedVersion { get; set; }

    internal int Length => _applied.Count;

    /// <summary>The last command, or an empty string if there is none.</summary>
    internal string LastCommand => _applied is [.., string last] ? last : "";

    /// <summary>Initializes the state to the first <c>length</c> commands of the history.</summary>
    internal void Begin(int length)
    {
        _applied.Clear();
        for (int i = 0; i < length; i++)
        {
            _applied.Add(history.CommandAt(i));
        }
    }

    /// <summary>Returns a command's name, without its padding.</summary>
    internal static string NameOf(ReadOnlySpan<byte> command)
    {
        int end = command.IndexOf((byte)' ');
        return Encoding.UTF8.GetString(end < 0 ? command : command[..end]);
    }

    internal static string Answer(int length, string command) =>
        string.Create(CultureInfo.InvariantCulture, $"{length}:{command}");

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        await pause();
        for (int i = 0; i < batch.Count; i++)
        {
            string command = NameOf(batch[i].Span);
            Append(command, batch.At(i));
            batch.Answer(i, Encoding.UTF8.GetBytes(Answer(_applied.Count, command)));
        }
    }

    internal Task PauseAsync() => pause();

    internal void Append(string command, in AppliedAt at)
    {
        history.Apply(node, _applied.Count, command, at);
        _applied.Add(command);
    }

    public async ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation)
    {
        await pause();
        return Describe(_applied.Count);
    }

    /// <summary>Returns the query response for a list of this length.</summary>
    internal ReadOnlyMemory<byte> Describe(int length)
    {
        ulong digest = length <= history.Length ? history.DigestOf(length) : 0;
        return Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{length} {digest}"));
    }

    public ValueTask<IStateImage> CaptureAsync() => ValueTask.FromResult<IStateImage>(new Image([.. _applied], write));

    public async ValueTask<IStateDigest?> BeginDigestAsync() => StateDigest.Of(await CaptureAsync());

    public async ValueTask RestoreAsync(Stream image)
    {
        await pause();
        _applied.Clear();
        using var reader = new StreamReader(image);
        while (await reader.ReadLineAsync(CancellationToken.None) is { } line)
        {
            int position = _applied.Count;
            history.Require(
                position < history.Length && history.CommandAt(position) == line,
                $"a snapshot contains a state that existed: {node} restores {line} at position {position}, but "
                    + $"{(position < history.Length ? history.CommandAt(position) : "nothing")} was applied there"
            );
            _applied.Add(line);
        }
    }

    private sealed class Image(string[] lines, Func<Task> write) : IStateImage
    {
        public async ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            await write();
            foreach (string line in lines)
            {
                image.Write(Encoding.UTF8.GetBytes(line + "\n"));
            }
        }

        public void Dispose() { }
    }
}
