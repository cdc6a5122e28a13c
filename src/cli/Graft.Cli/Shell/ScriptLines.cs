using System.Runtime.CompilerServices;
using System.Text;

namespace Graft.Cli;

/// <summary>Splits a script into lines as it is read.</summary>
internal static class ScriptLines
{
    private const int BlockLength = 1 << 14;

    /// <summary>Returns the lines without their line feeds.</summary>
    /// <remarks><c>ReadLine</c> also ends a line at a carriage return, which may be part of a string.</remarks>
    internal static async IAsyncEnumerable<string> ReadAsync(
        TextReader script,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        char[] block = new char[BlockLength];
        var line = new StringBuilder();
        while (await script.ReadAsync(block, cancellation) is > 0 and var count)
        {
            int at = 0;
            for (; Array.IndexOf(block, '\n', at, count - at) is >= 0 and var end; at = end + 1)
            {
                yield return line.Append(block, at, end - at).ToString();
                line.Clear();
            }

            line.Append(block, at, count - at);
        }

        // A signal that also ends the writer of the pipe makes a truncated script look complete.
        cancellation.ThrowIfCancellationRequested();
        if (line.Length > 0)
        {
            yield return line.ToString();
        }
    }
}
