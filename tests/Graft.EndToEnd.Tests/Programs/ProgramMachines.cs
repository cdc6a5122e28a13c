using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Three machines that run one application. Each has a directory, a node and a port for clients.</summary>
internal sealed class ProgramMachines : IAsyncDisposable
{
    private const int Count = 3;

    private readonly string _root = Directory.CreateTempSubdirectory("graft-programs-").FullName;
    private readonly ProgramMachine[] _all;

    internal ProgramMachines(IApplication application)
    {
        string[] nodes = [.. Ports.Select(static _ => $"{FreePorts.Reserve()}")];
        int programPort = FreePorts.Reserve().Port;
        _all =
        [
            .. Ports.Select(
                (port, at) =>
                    new ProgramMachine(
                        Directory.CreateDirectory(Path.Join(_root, $"machine{at}")).FullName,
                        [
                            "run",
                            nodes[at],
                            "-c",
                            string.Join(',', nodes),
                            "--data",
                            "data",
                            .. application.Directories.Length > 0
                                ? application.Directories.Select(static folder => $"--files={folder}")
                                : application.Databases.Select(static file => $"--database={file}"),
                            "--listen",
                            $"127.0.0.1:{port}={programPort}",
                            "--",
                            .. application.Command(programPort),
                        ]
                    )
            ),
        ];
        foreach (ProgramMachine machine in _all)
        {
            application.Configure(machine.Directory);
            machine.Start();
        }
    }

    /// <summary>The ports at which clients reach the application, whichever machine runs it.</summary>
    internal int[] Ports { get; } = [.. Enumerable.Range(0, Count).Select(static _ => FreePorts.Reserve().Port)];

    /// <summary>The latest output of the machines and the application, for failure messages.</summary>
    internal string Said => string.Join('\n', _all.Select(static (machine, at) => $"--- machine {at}\n{machine.Said}"));

    /// <summary>Waits until the application serves its home page.</summary>
    internal static Task WaitAsync(HttpClient browser, CancellationToken cancellation) =>
        Poll.UntilAsync(async () =>
        {
            try
            {
                await browser.GetStringAsync(browser.BaseAddress, cancellation);
                return true;
            }
            catch (Exception failed) when (failed is HttpRequestException or { InnerException: TimeoutException })
            {
                // Graft holds a request while the application starts, which can outlast the browser's timeout.
                return false;
            }
        });

    /// <summary>Kills all processes of the machine that runs the application.</summary>
    internal async Task<ProgramMachine> KillLeaderAsync(CancellationToken cancellation)
    {
        (ProgramMachine leader, _) = await ExecuteAsync(["echo", "here"], cancellation);
        await leader.DisposeAsync();
        return leader;
    }

    /// <summary>Runs a command on the machine that runs the application. The command must print some output.</summary>
    internal async Task<(ProgramMachine Machine, string Output)> ExecuteAsync(
        string[] command,
        CancellationToken cancellation
    )
    {
        const int Unreachable = 3;
        const int Standby = 6;
        for (int at = 0; ; at = (at + 1) % Count)
        {
            // A machine that just started may be unreachable.
            GraftCommand ended = await GraftCommand.RunAsync(
                "",
                ["exec", "--data", "data", "--", .. command],
                cancellation,
                _all[at].Directory
            );
            Assert.True(ended.Code is 0 or Unreachable or Standby, $"{ended.Out}{ended.Error}");
            if (ended.Out.Length > 0)
            {
                return (_all[at], ended.Out);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ProgramMachine machine in _all)
        {
            await machine.DisposeAsync();
        }

        Directory.Delete(_root, recursive: true);
    }
}
