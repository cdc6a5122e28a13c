using Graft.Testing;
using k8s;
using k8s.Models;

namespace Graft.EndToEnd.Tests;

/// <summary>Renders deploy/chart with Helm, and runs the resulting pods as local processes.</summary>
[Trait("Tier", "All")]
[Trait("Needs", "helm")]
[Trait("Needs", "seaweedfs")]
public sealed class ChartTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-chart-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("allowNoTls: true", false)]
    [InlineData("{ tlsSecretName: graft-tls, allowNoTls: false }", true)]
    [InlineData("{ tlsSecretName: graft-tls, allowNoTls: true }", true)]
    [InlineData(
        "{ archive: null, serviceAccount: null, restartWaitSeconds: null, extraArgs: null, podLabels: null }",
        false
    )]
    public async Task The_chart_passes_lint_and_an_upgrade_matches_the_manifests(string values, bool hasTls)
    {
        string manifests = Pods.ReadManifests(hasTls);

        (int code, string output, string error) = await Helm.RunAsync(values, "lint", "--strict");
        string rendered = await Helm.RenderAsync(values, "--is-upgrade");

        Assert.True(code == 0, output + error);
        Assert.Equal(Normalize(manifests), Normalize(rendered));

        static IEnumerable<string> Normalize(string text) =>
            Parse<object>(text).Select(static each => KubernetesJson.Serialize(each)).Order(StringComparer.Ordinal);
    }

    [Fact]
    public async Task The_extensions_reach_the_nodes_as_their_setting()
    {
        string rendered = await Helm.RenderAsync("extensions: [vec@0.1.9=/x/vec0.so, text@2=/x/text.so]");

        V1Container node = Assert.Single(Assert.Single(Parse<V1StatefulSet>(rendered)).Spec.Template.Spec.Containers);
        Assert.Contains(node.Env, static each =>
            each is { Name: "GRAFT_EXTENSION", Value: "vec@0.1.9=/x/vec0.so,text@2=/x/text.so" }
        );
    }

    [Fact]
    public async Task The_pod_monitor_scrapes_the_summary_with_a_token_over_TLS()
    {
        string rendered = await Helm.RenderAsync("{ podMonitor: { tokenSecretName: scrape }, tlsSecretName: tls }");

        string monitor = Assert.Single(rendered.Split("\n---"), static each =>
            each.Contains("kind: PodMonitor", StringComparison.Ordinal)
        );
        Assert.All(
            ["databases: [summary]", "name: \"scrape\", key: token", "serverName: graft-0.graft", "graft/"],
            part => Assert.Contains(part, monitor, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task An_install_has_a_bootstrap_job_that_Argo_CD_can_recreate()
    {
        V1Job job = Assert.Single(Parse<V1Job>(await Helm.RenderAsync("tlsSecretName: graft-tls")));

        V1Container container = Assert.Single(job.Spec.Template.Spec.Containers);
        Assert.Equal(
            "graft bootstrap --cluster graft-0.graft:8080,graft-1.graft:8080,graft-2.graft:8080 "
                + "--secret-file /secret/secret --timeout 24h",
            string.Join(' ', container.Command)
        );
        Assert.Equal("GRAFT_CA", Assert.Single(container.Env).Name);

        // Argo CD treats every sync as an install, and a Job is immutable.
        Assert.Equal("BeforeHookCreation", job.Metadata.Annotations["argocd.argoproj.io/hook-delete-policy"]);
    }

    [Fact]
    public async Task A_single_node_waits_for_no_other_and_gets_its_volumes()
    {
        const string Values = """
            replicas: 1
            storageClass: fast
            extraVolumes: [{ name: backups, persistentVolumeClaim: { claimName: shared } }]
            extraVolumeMounts: [{ name: backups, mountPath: /backups }]
            """;

        V1StatefulSetSpec set = Assert.Single(Parse<V1StatefulSet>(await Helm.RenderAsync(Values))).Spec;

        V1Container node = set.Template.Spec.Containers[0];
        Assert.Contains("--cluster graft-0.graft:8080 \\\n", node.Args[0], StringComparison.Ordinal);
        Assert.Null(node.Lifecycle);
        Assert.Equal("fast", set.VolumeClaimTemplates[0].Spec.StorageClassName);
        Assert.Equal(("backups", "backups"), (node.VolumeMounts[^1].Name, set.Template.Spec.Volumes[^1].Name));
    }

    [Fact]
    public async Task The_documented_values_give_the_pods_an_annotated_service_account()
    {
        MarkdownBlock values = MarkdownBlock
            .Of(Read("docs/operations/kubernetes.md"))
            .Single(static block => block.Language == "yaml");

        string rendered = await Helm.RenderAsync(values.Text);

        V1ObjectMeta account = Assert.Single(Parse<V1ServiceAccount>(rendered)).Metadata;
        Assert.Equal("eks.amazonaws.com/role-arn", Assert.Single(account.Annotations).Key);
        Assert.Equal(account.Name, Assert.Single(Parse<V1StatefulSet>(rendered)).Spec.Template.Spec.ServiceAccountName);
    }

    [Theory]
    [InlineData("serviceAccount: { create: true, annotations: { azure.workload.identity/client-id: id } }")]
    [InlineData("serviceAccount: { name: backup }\npodLabels: { azure.workload.identity/use: 'true' }")]
    public async Task An_Azure_workload_identity_labels_the_pods(string account)
    {
        string values = $"archive: {{ url: 'azure://acme/backups?credentials=machine' }}\n{account}";

        V1StatefulSetSpec set = Assert.Single(Parse<V1StatefulSet>(await Helm.RenderAsync(values))).Spec;

        Assert.Equal("graft", set.Template.Metadata.Labels["app"]);
        Assert.Equal("true", set.Template.Metadata.Labels["azure.workload.identity/use"]);
        Assert.Equal("app", Assert.Single(set.Selector.MatchLabels).Key);
    }

    [Theory]
    [InlineData("archive: { keySecretName: key }", "require archive.url")]
    [InlineData("archive: { url: /backups/graft, keySecret: key }", "keySecret")]
    [InlineData("archive: { url: /backups/graft, days: 0 }", "days")]
    [InlineData("serviceAccount: { annotations: { a: b } }", "requires serviceAccount.create")]
    [InlineData("allowNoTls: false", "The nodes require TLS")]
    [InlineData("allowNoTls: null", "The nodes require TLS")]
    [InlineData("allowNoTls: 'false'", "allowNoTls")]
    [InlineData("podLabels: { app: other }", "podLabels must not contain app")]
    [InlineData("podLabels: { spot: true }", "podLabels")]
    [InlineData("memoryBudget: much", "memoryBudget")]
    [InlineData("extraArgs: [--leader-priority, 1000000]", "extraArgs")]
    [InlineData("extraArgs: [--foreign-keys, off]", "extraArgs")]
    [InlineData("extraEnv: { GRAFT_UI: readonly }", "extraEnv")]
    public async Task Invalid_values_are_rejected(string values, string expected)
    {
        (int code, _, string error) = await Helm.RunAsync(values, "template", "graft");

        Assert.Equal(1, code);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Three_rendered_pods_archive_their_writes_and_stop_only_when_the_cluster_can_spare_them()
    {
        using CancellationTokenSource bound = HangLimit.Start();
        await using S3Server s3 = await S3Server.StartAsync(_directory, bound.Token);
        string values = $$"""
            tlsSecretName: tls
            memoryBudget: 768Mi
            restartWaitSeconds: 86400
            archive:
              url: s3://{{S3Server.Bucket}}/{{Path.GetFileName(_directory)}}?endpoint={{s3.Endpoint}}&region=us-east-1
              days: 7
              keySecretName: key
              credentialsSecretName: s3
            extraArgs: [--stop-delay, 0s, --election-timeout, 2s, --time-zone, Asia/Tokyo]
            extraEnv: [{ name: GRAFT_TIMEOUT, value: 1m }]
            """;
        await using var pods = new Pods(await Helm.RenderAsync(values));
        await CreateSecretsAsync(pods);

        Array.ForEach([0, 1, 2], pods.Start);
        await pods.RunJobAsync();
        await pods.ExecAsync(0, "graft status --check --wait 20m");
        await pods.ExecAsync(0, "graft command \"CREATE TABLE t AS SELECT time(0, 'unixepoch', 'localtime')\"");

        Assert.Contains("09:00:00", await pods.ExecAsync(1, "graft query 'SELECT * FROM t'"), StringComparison.Ordinal);
        string settings = await pods.ExecAsync(
            1,
            $"""
            graft user add root admin --no-password && token=$(graft token create root) &&
            curl -fsS --cacert "$GRAFT_CA" -H "Authorization: Bearer $token" \
              https://{pods.AddressOf(1)}/status https://{pods.AddressOf(1)}/api/v1/archive
            """
        );
        Assert.Contains($":{768 << 20}", settings, StringComparison.Ordinal);
        Assert.Contains("\"retention_days\":7", settings, StringComparison.Ordinal);
        await pods.ExecAsync(1, "graft archive verify \"$GRAFT_ARCHIVE\"");
        await pods.ExecAsync(
            1,
            "env -u GRAFT_ARCHIVE_KEY graft archive \"$GRAFT_ARCHIVE\" 2>&1 | grep -e --archive-key"
        );

        await pods.StopAsync(0);
        await pods.ExecAsync(1, "until graft status | grep -q '2/3 voters up'; do sleep 0.2; done");
        Assert.Contains("OK graft-0 can be stopped", await pods.RunPreStopHookAsync(0), StringComparison.Ordinal);
        Task<string> hook = pods.RunPreStopHookAsync(2);
        await Poll.UntilAsync(() =>
            hook.IsCompleted || pods.Said.Contains("graft-2 can't be stopped", StringComparison.Ordinal)
        );
        Assert.False(hook.IsCompleted, pods.Said);
        pods.Start(0);
        Assert.Contains("OK graft-2 can be stopped", await hook, StringComparison.Ordinal);
    }

    private static async Task CreateSecretsAsync(Pods pods)
    {
        pods.CreateSecret("key", "key", new string('7', 64));
        pods.CreateSecret("s3", "AWS_ACCESS_KEY_ID", S3Server.Key);
        pods.CreateSecret("s3", "AWS_SECRET_ACCESS_KEY", S3Server.Key);
        await pods.ExecAsync(0, "graft init keys --cert 127.0.0.1");
        pods.CreateSecret("tls", "tls.crt", await pods.ExecAsync(0, "cat keys/node.pem"));
        pods.CreateSecret("tls", "tls.key", await pods.ExecAsync(0, "cat keys/node-key.pem"));
        pods.CreateSecret("tls", "ca.crt", await pods.ExecAsync(0, "cat keys/ca.pem"));
    }

    private static string Read(string file) => File.ReadAllText(Path.Join(SourceTree.Root, file));

    private static IEnumerable<T> Parse<T>(string manifests) =>
        KubernetesYaml.LoadAllFromString(manifests, typeMap: null, strict: true).OfType<T>();
}
