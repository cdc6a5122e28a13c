using System.Text;

namespace Graft.Run.Supervisor.Tests;

public sealed class ExcludePatternsTests
{
    // A trailing slash in the path marks a directory.
    [Theory]
    [InlineData("*.log", "a/b/error.log", true)]
    [InlineData("*.log", "error.log/inner", true)]
    [InlineData("*.log", "error.log.1", false)]
    [InlineData("cache", "a/cache/b/c", true)]
    [InlineData("cache", "caches", false)]
    [InlineData("cache/", "a/cache/", true)]
    [InlineData("cache/", "a/cache/file", true)]
    [InlineData("cache/", "a/cache", false)]
    [InlineData("/cache", "cache/file", true)]
    [InlineData("/cache", "a/cache", false)]
    [InlineData("a/*.tmp", "a/x.tmp", true)]
    [InlineData("a/*.tmp", "a/b/x.tmp", false)]
    [InlineData("a/*.tmp", "b/a/x.tmp", false)]
    [InlineData("a/**/z", "a/z", true)]
    [InlineData("a/**/z", "a/b/c/z", true)]
    [InlineData("**/b/z", "a/b/b/z", true)]
    [InlineData("a/**", "a/b/c", true)]
    [InlineData("a/**", "a/", false)]
    [InlineData("log.?", "log.1", true)]
    [InlineData("log.?", "log.", false)]
    [InlineData("log.[0-9x]", "log.7", true)]
    [InlineData("log.[!0-9]", "log.7", false)]
    [InlineData("[]a]", "]", true)]
    [InlineData("*a*b", "xaxbxb", true)]
    [InlineData(@"\!a\*", "!a*", true)]
    [InlineData(@"\!a\*", "!ab", false)]
    [InlineData("*", "", false)]
    public void Patterns_match_as_in_gitignore(string pattern, string path, bool expected) =>
        Assert.Equal(
            expected,
            ExcludePatterns.Parse([pattern]).IsExcluded(Encoding.UTF8.GetBytes(path.TrimEnd('/')), path.EndsWith('/'))
        );

    [Theory]
    [InlineData("")]
    [InlineData("/")]
    [InlineData("!keep")]
    [InlineData("../logs")]
    [InlineData("./logs")]
    [InlineData("log[0-9")]
    [InlineData(@"log\")]
    public void An_invalid_pattern_is_rejected(string pattern) =>
        Assert.Throws<FormatException>(() => ExcludePatterns.Parse([pattern]));
}
