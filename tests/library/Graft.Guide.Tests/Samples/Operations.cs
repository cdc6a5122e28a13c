using Graft.Consensus;
using Graft.Network;
using Shards;

namespace Graft.Guide.Tests;

static class Operations
{
    public static async Task StartWithPeersAsync()
    {
        var options = new NodeOptions
        {
            DataDirectory = "/var/lib/app",
            Listen = NodeAddress.Parse("0.0.0.0:4101"),
            Peers = { new("app1", 4101), new("app2", 4101), new("app3", 4101) },
            SecretFile = "/etc/app/secret",
            Tls = new()
            {
                CertificatePath = "node.pem",
                KeyPath = "node-key.pem",
                AuthorityPath = "ca.pem",
            },
        };
        await using GraftNode node = await GraftNode.StartAsync(options, () => new Shard());
    }

    public static async Task BackUpAsync(GraftNode node, string path)
    {
        await using (FileStream file = File.Create($"{path}.partial"))
        {
            BackupInfo backup = await node.BackupAsync(file);
            file.Flush(flushToDisk: true);
            Console.WriteLine($"Backed up {backup.Groups.Count} groups, {backup.Bytes} bytes.");
        }

        File.Move($"{path}.partial", path, overwrite: true);
    }

    public static ClusterId Restore(string path, string dataDirectory)
    {
        ClusterId cluster = GraftBackup.Restore(path, dataDirectory);
        return cluster;
    }
}
