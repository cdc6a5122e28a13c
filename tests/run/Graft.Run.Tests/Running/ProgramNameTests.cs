namespace Graft.Run.Tests;

public sealed class ProgramNameTests
{
    [Theory]
    [InlineData("/usr/bin/python3 env", "python3")]
    [InlineData("/usr/bin/env HOME=/srv/app A=1 bin/rails server", "rails")]
    [InlineData("nohup nice env node app.js", "node")]
    [InlineData("env -u HOME node", "env")]
    [InlineData("env TOKEN=secret", "env")]
    public void The_name_skips_launchers_without_options(string command, string name) =>
        Assert.Equal(name, ProgramName.Of(command.Split(' ')));
}
