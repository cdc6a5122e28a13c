namespace Graft.Architecture.Tests;

/// <summary>Checks all projects, including those that have no list of banned APIs.</summary>
public sealed class FsyncTests
{
    private static readonly string[] Calls = [".FlushToDisk(", "(flushToDisk:", ".Flush(true)"];

    [Fact]
    public void No_code_uses_the_dotnet_methods_that_ignore_a_failed_fsync() =>
        Repository.AssertNone(
            from file in Repository.Sources("src", ".cs")
            let text = File.ReadAllText(file)
            where Array.Exists(Calls, call => text.Contains(call, StringComparison.Ordinal))
            select $"{Repository.Relative(file)} ignores a failed fsync; use FileSync or IDiskFile.Flush"
        );
}
