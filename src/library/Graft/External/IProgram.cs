namespace Graft;

/// <summary>
/// A running external program. Disposal closes standard input, and kills a program that doesn't exit.
/// </summary>
internal interface IProgram : IAsyncDisposable
{
    /// <summary>Writes to the program's input. Each line must end with a line feed.</summary>
    /// <exception cref="ExternalProgramException">The program has stopped reading from standard input.</exception>
    ValueTask WriteAsync(ReadOnlyMemory<byte> lines);

    /// <summary>
    /// Reads the next line of output, without the line terminator. The result is valid until the next call.
    /// </summary>
    /// <param name="cancellation">Cancels the wait. A line that arrives later is returned by the next call.</param>
    /// <exception cref="ExternalProgramException">
    /// The read timed out (<see cref="ExternalProgramException.IsLate"/>), the output has ended, or the line is too
    /// long.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    ValueTask<ReadOnlyMemory<byte>> ReadLineAsync(CancellationToken cancellation);

    /// <summary>Kills the program. Thread-safe.</summary>
    void Kill();
}
