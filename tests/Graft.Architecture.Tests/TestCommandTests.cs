using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Graft.Architecture.Tests;

/// <summary>Checks how <c>./test</c> validates its arguments.</summary>
public sealed partial class TestCommandTests
{
    [Theory]
    [InlineData("--bogus")]
    [InlineData("--filter-clas=X")]
    [InlineData("-p:PlantedBug=NoNoOp")]
    public void An_option_that_it_does_not_know_is_refused_before_anything_is_built(string option)
    {
        (int status, string[] errors) = Run("--filter-class", "X", option);

        Assert.Equal(2, status);
        Assert.Equal([$"Unknown option '{option}'. ./test --help lists the options."], errors);
    }

    [Fact]
    public void Every_option_that_is_documented_passes()
    {
        string[] documented =
        [
            .. from file in (string[])["CONTRIBUTING.md", "README.md", "RELEASING.md", "tests/README.md", "test"]
            from Match match in Documented().Matches(File.ReadAllText(Path.Combine(Repository.Root, file)))
            select match.Groups["option"].Value,
        ];

        Assert.Contains("--filter-class", documented);
        foreach (
            string option in documented
                .Where(option => option != "--help")
                .Append("--filter-class=X")
                .Append("--report-xunit-trx")
        )
        {
            bool isFlag = option is "--all" or "--long" or "--overload" or "--platforms";
            (int status, _) = isFlag ? Run(option) : Run(option, "X");
            Assert.NotEqual(2, status);
        }
    }

    [Theory]
    [InlineData("Storage")]
    [InlineData("Graft")]
    [InlineData("src/library/Graft.Storage/")]
    [InlineData("tests/library/Graft.Storage.Tests/Graft.Storage.Tests.csproj")]
    public void A_project_can_be_named_by_its_short_name_or_its_path(string project) =>
        Assert.Equal(3, Run(project).Status);

    [Fact]
    public void An_unknown_project_is_rejected_with_the_list_of_projects()
    {
        (int status, string[] errors) = Run("Storrage");

        Assert.Equal(2, status);
        Assert.Contains("Graft.Storage.Tests", Assert.Single(errors), StringComparison.Ordinal);
    }

    // With no usable PATH there is no SDK, so even valid arguments exit before building.
    private static (int Status, string[] Errors) Run(params string[] arguments)
    {
        var start = new ProcessStartInfo("/bin/bash")
        {
            RedirectStandardError = true,
            UseShellExecute = false,
            WorkingDirectory = Repository.Root,
        };
        start.Environment["PATH"] = "/nonexistent";
        start.ArgumentList.Add("./test");
        foreach (string argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        using Process process = Process.Start(start)!;
        string[] errors = process.StandardError.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        process.WaitForExit();
        return (process.ExitCode, errors);
    }

    [GeneratedRegex(@"\./test (?<option>--[a-z-]+)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Documented();
}
