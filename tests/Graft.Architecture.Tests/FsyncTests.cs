namespace Graft.Architecture.Tests;

/// <summary>Checks all projects, including those that have no list of banned APIs.</summary>
public sealed class FsyncTests
{
    private static readonly string[] Calls = [".FlushToDisk(", "(flushToDisk:", ".Flush(true)"];

    [Fact]
    public void No_code_calls_fsync_through_dotnet() =>
        Repository.AssertNone(
            from file in Repository.Sources("src", ".cs")
            let text = File.ReadAllText(file)
            where Array.Exists(Calls, call => text.Contains(call, StringComparison.Ordinal))
            select $"{Repository.Relative(file)} calls fsync through .NET; use FileSync or IDiskFile.Flush"
        );
}
