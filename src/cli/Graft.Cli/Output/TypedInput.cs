namespace Graft.Cli;

/// <summary>The console's reader, with asynchronous reads that can be canceled.</summary>
/// <remarks>The console's own methods block until a line is entered, so a prompt would ignore Ctrl+C.</remarks>
internal sealed class TypedInput(TextReader console) : TextReader
{
    /// <summary>The reader for a process that outlives the command. A canceled read would take its next line.</summary>
    internal TextReader Blocking => console;

    public override int Read() => console.Read();

    public override async ValueTask<string?> ReadLineAsync(CancellationToken cancellationToken) =>
        await Task.Run(console.ReadLine, cancellationToken).WaitAsync(cancellationToken);

    public override Task<string> ReadToEndAsync(CancellationToken cancellationToken) =>
        Task.Run(console.ReadToEnd, cancellationToken).WaitAsync(cancellationToken);
}
