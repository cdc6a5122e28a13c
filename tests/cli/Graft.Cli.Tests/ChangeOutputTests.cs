using System.Text;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>The output of <c>graft changes</c> is exact, or the command reports a failure.</summary>
public sealed class ChangeOutputTests
{
    [Fact]
    public void Json_keeps_the_bytes_of_text_that_is_not_UTF8()
    {
        var change = new RowChange
        {
            Kind = RowChangeKind.Update,
            Columns = ["x"],
            Before = [SqlValue.FromText("A")],
            After = [SqlValue.FromText(new byte[] { 0xFF, 0x41 })],
        };

        Assert.Contains(
            """before":{"x":"A"},"after":{"x":{"$text":"/0E="}}""",
            RowChangeText.Json(change),
            StringComparison.Ordinal
        );
    }

    // ERROR_DISK_FULL and ENOSPC.
    [Fact]
    public Task Output_to_a_full_disk_is_an_error_instead_of_a_crash() =>
        ExpectErrorAsync(new("No space left on device", OperatingSystem.IsWindows() ? 112 : 28), "its disk is full");

    // EIO.
    [Fact]
    public Task Output_to_a_closed_terminal_is_an_error_instead_of_a_crash() =>
        ExpectErrorAsync(new("Input/output error", 5), "Input/output error");

    private static async Task ExpectErrorAsync(IOException failure, string message)
    {
        await using var output = new FailingWriter(failure);
        await using var error = new StringWriter();
        var terminal = new Terminal
        {
            Out = output,
            Error = error,
            Variable = static _ => null,
            Time = TimeProvider.System,
        };

        Assert.Equal(1, await GraftProgram.RunAsync(["help", "changes"], terminal));
        Assert.Contains(message, error.ToString(), StringComparison.Ordinal);
    }

    private sealed class FailingWriter(IOException failure) : TextWriter
    {
        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value) => throw failure;
    }
}
