using System.Text;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests which users may run <c>graft exec</c>, and which user the command runs as.</summary>
public sealed class ExecUserTests : IDisposable
{
    private const string Other = "nobody";
    private const string OnlyRoot = "Only root can run as another user.";

    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Only_root_and_the_applications_user_may_run_commands()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, OnlyRoot);
        _folder.Type("chmod", "755", ".");
        using NodeDouble node = _folder.Start("cat");
        using var typed = new TypedLine(node, _folder.Folder, $"exec runuser -u {Other} -- $GRAFT id");

        Assert.Equal(126, typed.WaitForExitCode());

        Assert.StartsWith(
            "Permission denied: the application runs as root, so only root can ",
            typed.ReadAll().Errors,
            StringComparison.Ordinal
        );
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("$GRAFT id -un > output; cat output", $"{Other}\n", "")]
    [InlineData("mkdir -m 700 closed; cd closed; $GRAFT id", "", $"The command runs as {Other}, who can't access ")]
    public void A_command_of_root_runs_as_the_program_s_user(string line, string output, string errors)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, OnlyRoot);
        _folder.Type("chown", Other, ".");
        _folder.User = Other;
        using NodeDouble node = _folder.Start("cat");
        using var typed = new TypedLine(node, _folder.Folder, line);

        Assert.Equal(errors.Length == 0 ? 0 : 126, typed.WaitForExitCode());

        (string Output, string Errors) told = typed.ReadAll();
        Assert.Equal(output, told.Output);
        Assert.StartsWith(errors, told.Errors, StringComparison.Ordinal);
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
    }

    [Fact]
    public void Roots_environment_is_passed_on_except_for_its_user_specific_variables()
    {
        byte[][] joined = ProgramVariables.Join(
            Read("HOME=/root", "LANG=C", "TERM=vt100", "XDG_RUNTIME_DIR=/run/user/0"),
            Read("HOME=/var/www", "LANG=de", "SETTING=a=b")
        );

        Assert.Equal(["LANG=C", "TERM=vt100", "HOME=/var/www", "SETTING=a=b"], joined.Select(Encoding.UTF8.GetString));
    }

    private static byte[][] Read(params string[] variables) => [.. variables.Select(Encoding.UTF8.GetBytes)];
}
