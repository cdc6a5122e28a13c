using System.Diagnostics;
using System.Globalization;

namespace Graft.Bench.Cluster.Rival;

/// <summary>An etcd process and the wrapper script that stops it when this process exits.</summary>
internal sealed class EtcdMember : IAsyncDisposable
{
    private readonly Process _script;
    private Process? _etcd;

    private EtcdMember(Process script, int port) => (_script, Connection) = (script, new EtcdConnection(port));

    internal EtcdConnection Connection { get; }

    internal bool HasExited => _script.HasExited;

    internal TimeSpan Processor
    {
        get
        {
            _etcd!.Refresh();
            return _etcd.TotalProcessorTime;
        }
    }

    /// <param name="script">The script that runs etcd.</param>
    /// <param name="port">The client port.</param>
    /// <param name="arguments">The arguments for etcd.</param>
    /// <param name="cancellation">Cancels the start and stops the process.</param>
    /// <exception cref="IOException">etcd exited. The reason is on standard error.</exception>
    internal static async Task<EtcdMember> StartAsync(
        string script,
        int port,
        IEnumerable<string> arguments,
        CancellationToken cancellation
    )
    {
        var start = new ProcessStartInfo(script, arguments)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        var member = new EtcdMember(Process.Start(start) ?? throw new IOException($"Failed to start {script}."), port);
        try
        {
            string? id = await member._script.StandardOutput.ReadLineAsync(cancellation);
            member._etcd = Process.GetProcessById(int.Parse(id ?? "", CultureInfo.InvariantCulture));
            return member;
        }
        catch (Exception failure)
        {
            await member.DisposeAsync();
            throw failure is FormatException or ArgumentException
                ? new IOException("etcd exited immediately after starting.", failure)
                : failure;
        }
    }

    public async ValueTask DisposeAsync()
    {
        Connection.Dispose();

        // The script stops etcd when its standard input closes.
        _script.StandardInput.Close();
        await _script.WaitForExitAsync();
        _script.Dispose();
        _etcd?.Dispose();
    }
}
