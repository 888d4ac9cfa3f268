<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="42" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o1" name="cluster-name" value="shop"/>
        <nvpair id="o2" name="no-quorum-policy" value="ignore"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <clone id="data-clone">
        <primitive id="data" class="ocf" provider="linbit" type="drbd">
          <instance_attributes id="data-i"><nvpair id="data-r" name="drbd_resource" value="r0"/></instance_attributes>
          <operations>
            <op id="data-m1" name="monitor" interval="29s" role="Promoted"/>
            <op id="data-m2" name="monitor" interval="31s" role="Unpromoted"/>
          </operations>
        </primitive>
        <meta_attributes id="data-m">
          <nvpair id="data-p" name="promotable" value="true"/>
          <nvpair id="data-n" name="notify" value="true"/>
          <nvpair id="data-c" name="clone-max" value="2"/>
        </meta_attributes>
      </clone>
      <group id="db">
        <primitive id="fs" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="fs-i">
            <nvpair id="fs-1" name="device" value="/dev/drbd0"/>
            <nvpair id="fs-2" name="directory" value="/var/lib/postgresql"/>
            <nvpair id="fs-3" name="fstype" value="ext4"/>
            <nvpair id="fs-4" name="options" value="noatime"/>
          </instance_attributes>
        </primitive>
        <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="vip-i">
            <nvpair id="vip-1" name="ip" value="192.0.2.70"/>
            <nvpair id="vip-2" name="cidr_netmask" value="24"/>
          </instance_attributes>
          <operations><op id="vip-m" name="monitor" interval="10s" timeout="20s"/></operations>
        </primitive>
        <primitive id="postgres" class="systemd" type="postgresql@15-main">
          <meta_attributes id="pg-m"><nvpair id="pg-1" name="migration-threshold" value="3"/></meta_attributes>
          <operations>
            <op id="pg-start" name="start" interval="0s" timeout="100s"/>
            <op id="pg-stop" name="stop" interval="0s" timeout="5min"/>
            <op id="pg-monitor" name="monitor" interval="30s" timeout="100s"/>
          </operations>
        </primitive>
      </group>
      <clone id="ping-clone">
        <primitive id="ping" class="ocf" provider="pacemaker" type="ping">
          <instance_attributes id="ping-i">
            <nvpair id="ping-1" name="host_list" value="192.0.2.1 192.0.2.2"/>
            <nvpair id="ping-2" name="multiplier" value="1000"/>
          </instance_attributes>
        </primitive>
      </clone>
      <primitive id="fence-n1" class="stonith" type="fence_ipmilan">
        <instance_attributes id="f1-i">
          <nvpair id="f1-1" name="pcmk_host_list" value="n1"/>
          <nvpair id="f1-2" name="ip" value="192.0.2.11"/>
          <nvpair id="f1-3" name="username" value="admin"/>
          <nvpair id="f1-4" name="password" value="open-sesame"/>
          <nvpair id="f1-5" name="pcmk_delay_max" value="10"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="db-with-data" rsc="db" with-rsc="data-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="data-then-db" first="data-clone" first-action="promote" then="db" then-action="start"/>
      <rsc_location id="db-on-n1" rsc="db" node="n1" score="50"/>
      <rsc_location id="fence-n1-elsewhere" rsc="fence-n1" node="n1" score="-INFINITY"/>
      <rsc_location id="db-connected" rsc="db">
        <rule id="connected" score="-INFINITY" boolean-op="or">
          <expression id="connected-1" attribute="pingd" operation="not_defined"/>
          <expression id="connected-2" attribute="pingd" operation="lt" value="1"/>
        </rule>
      </rsc_location>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults"><nvpair id="d1" name="resource-stickiness" value="100"/></meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
