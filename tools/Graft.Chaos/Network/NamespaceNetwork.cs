using System.Diagnostics;
using System.Net;

namespace Graft.Chaos;

/// <summary>
/// Gives each machine a Linux network namespace with an address on a bridge, to which this process is also attached.
/// </summary>
/// <remarks>
/// Everything lives in the run's own namespaces, so no address can clash with the host's, and nothing remains after the
/// run, however it ends.
/// </remarks>
internal sealed class NamespaceNetwork : MachineNetwork
{
    private const string Inside = "GRAFT_CHAOS_INSIDE";
    private const string UnusedMacAddress = "02:00:00:00:00:99";

    // The first process in a PID namespace must reap orphans. A waiting shell does that correctly.
    private const string Shell =
        "mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && ip link set lo up && \"$@\"; exit $?";

    private static readonly string[] Unshare =
    [
        "--net",
        "--mount",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
        "sh",
        "-c",
        Shell,
        "sh",
    ];

    private readonly int _machines;

    private NamespaceNetwork(int machines) => _machines = machines;

    /// <summary>Whether this process is in the namespaces of a run.</summary>
    internal static bool IsInside => Environment.GetEnvironmentVariable(Inside) is not null;

    internal override bool CanCut => true;

    /// <summary>Whether the current user can create namespaces on this host.</summary>
    internal static bool ArePossible()
    {
        if (!OperatingSystem.IsLinux() || Environment.UserName != "root")
        {
            return false;
        }

        var start = new ProcessStartInfo("unshare", [.. Unshare, "sh", "-c", "ip netns add probe && command -v ss"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        try
        {
            using Process probe = Process.Start(start)!;
            probe.WaitForExit();
            return probe.ExitCode == 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
    }

    /// <summary>Runs this program again in new namespaces, which are destroyed when it exits.</summary>
    internal static async Task<int> RunInsideAsync(string[] arguments)
    {
        string[] self = [Environment.ProcessPath!, Path.Join(AppContext.BaseDirectory, "Graft.Chaos.dll")];
        var start = new ProcessStartInfo("unshare", [.. Unshare, .. self, .. arguments])
        {
            RedirectStandardInput = true,
            UseShellExecute = false,
        };
        start.Environment[Inside] = "1";
        using Process inside = Process.Start(start)!;

        // Ctrl+C also reaches the inner process, which then exits.
        Console.CancelKeyPress += static (_, pressed) => pressed.Cancel = true;
        await inside.WaitForExitAsync();
        return inside.ExitCode;
    }

    /// <summary>
    /// Makes this process exit as soon as the process that started it in the namespaces exits, for any reason.
    /// </summary>
    internal static void EndWithStarter() =>
        new Thread(static () =>
        {
            Console.In.ReadToEnd();
            Environment.Exit(1);
        })
        {
            IsBackground = true,
        }.Start();

    internal static async Task<NamespaceNetwork> CreateAsync(int machines)
    {
        var network = new NamespaceNetwork(machines);
        await IpAsync("link add hub type bridge");
        await IpAsync("addr add 10.77.0.254/24 dev hub");
        await IpAsync("link set hub up");
        for (int machine = 1; machine <= machines; machine++)
        {
            await IpAsync($"netns add m{machine}");
            await IpAsync($"link add v{machine} type veth peer name eth0 netns m{machine}");
            await IpAsync($"link set v{machine} master hub up");
            await IpAsync($"-n m{machine} link set eth0 address {HardwareOf(machine)}");
            await IpAsync($"-n m{machine} addr add {AddressOf(machine)}/24 dev eth0");
            await IpAsync($"-n m{machine} link set eth0 up");
            await IpAsync($"-n m{machine} link set lo up");
        }

        await network.HealAsync();
        return network;
    }

    internal override IReadOnlyList<string> PrefixFor(int machine) => ["ip", "netns", "exec", $"m{machine}"];

    internal override IPEndPoint Find(int machine, int port) => new(AddressOf(machine), port);

    // Frames sent to an unused MAC address are dropped, as in a network partition.
    internal override Task CutAsync(int from, int to) => PointAsync(from, to, UnusedMacAddress);

    internal override async Task HealAsync()
    {
        for (int from = 1; from <= _machines; from++)
        {
            for (int to = 1; to <= _machines; to++)
            {
                if (from != to)
                {
                    await PointAsync(from, to, HardwareOf(to));
                }
            }
        }
    }

    internal override Task ResetAsync(int machine) =>
        IpAsync($"netns exec m{machine} ss -K src {AddressOf(machine)} dst 10.77.0.0/24");

    private static Task PointAsync(int from, int to, string hardware) =>
        IpAsync($"-n m{from} neigh replace {AddressOf(to)} lladdr {hardware} dev eth0 nud permanent");

    private static IPAddress AddressOf(int machine) => new([10, 77, 0, (byte)machine]);

    private static string HardwareOf(int machine) => $"02:00:00:00:00:0{machine}";

    private static Task IpAsync(string words) => ShortCommand.RunAsync("ip", words.Split(' '));
}
