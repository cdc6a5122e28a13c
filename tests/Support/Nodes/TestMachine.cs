using System.Text;

namespace Graft.Tests;

/// <summary>
/// A state machine that records every applied command in order, so that lost, duplicated or reordered commands are
/// visible.
/// </summary>
internal sealed class TestMachine : IStateMachine
{
    internal List<string> Applied { get; } = [];

    internal List<AppliedAt> Places { get; } = [];

    /// <summary>If set, applying this command throws.</summary>
    internal string? Poison { get; set; }

    /// <summary>If set, applying waits for this task.</summary>
    internal Task? Gate { get; set; }

    /// <summary>If set, capturing a snapshot waits for this task.</summary>
    internal Task? CaptureGate { get; set; }

    /// <summary>Called when a snapshot is captured.</summary>
    internal Action? OnCapture { get; set; }

    /// <summary>Called when a captured snapshot is written.</summary>
    internal Action? OnWrite { get; set; }

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        if (Gate is { } gate)
        {
            await gate;
        }

        for (int i = 0; i < batch.Count; i++)
        {
            string command = Encoding.UTF8.GetString(batch[i].Span);
            if (command == Poison)
            {
                throw new InvalidOperationException($"{command} doesn't agree with this machine.");
            }

            Applied.Add(command);
            Places.Add(batch.At(i));
            batch.Answer(i, Encoding.UTF8.GetBytes($"{Applied.Count}:{command}"));
        }
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        ValueTask.FromResult<ReadOnlyMemory<byte>>(Encoding.UTF8.GetBytes(string.Join(',', Applied)));

    public async ValueTask<IStateImage> CaptureAsync()
    {
        if (CaptureGate is { } gate)
        {
            await gate;
        }

        OnCapture?.Invoke();
        return new Image([.. Applied], OnWrite);
    }

    public async ValueTask RestoreAsync(Stream image)
    {
        Applied.Clear();
        using var reader = new StreamReader(image);
        while (await reader.ReadLineAsync(CancellationToken.None) is { } line)
        {
            Applied.Add(line);
        }
    }

    private sealed class Image(string[] lines, Action? onWrite) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            onWrite?.Invoke();
            foreach (string line in lines)
            {
                image.Write(Encoding.UTF8.GetBytes(line + "\n"));
            }

            return default;
        }

        public void Dispose() { }
    }
}
